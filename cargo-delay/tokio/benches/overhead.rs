//! The same program through `tokio` and through `delay-tokio`, by turns: `cargo bench -p delay-tokio --features full`.

use std::time::Instant;

macro_rules! seconds {
    ($tokio:ident) => {{
        let started = Instant::now();
        $tokio::runtime::Builder::new_current_thread().build().expect("a runtime starts").block_on(async {
            let (tx, mut rx) = $tokio::sync::mpsc::channel(8);
            for n in 0..50_000 {
                let tx = tx.clone();
                $tokio::spawn(async move { tx.send(n).await });
                assert_eq!(rx.recv().await, Some(n));
            }
        });
        started.elapsed().as_secs_f64()
    }};
}

fn main() {
    let mut ratios: Vec<f64> = (0..101).map(|_| seconds!(delay_tokio) / seconds!(tokio)).collect();
    ratios.sort_by(f64::total_cmp);
    println!("delay-tokio / tokio: median {:.3}, quartiles {:.3} and {:.3}", ratios[50], ratios[25], ratios[75]);
}
