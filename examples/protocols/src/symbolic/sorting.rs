//! Sorting by a pipeline: each stage keeps the greatest number that reaches it, and passes the others on.

use delay::{
    Payload, Sym, input,
    net::{Address, Delivery, Endpoint, Network},
    task,
};

/// What is sorted.
pub type Number = Sym<i32>;

/// Takes so many numbers, and returns the greatest.
pub async fn stage(count: usize, mut endpoint: Endpoint<Number>, next: Address) -> Number {
    let mut kept = endpoint.recv().await.message;
    for _ in 1..count {
        let mut number = endpoint.recv().await.message;
        if number > kept {
            std::mem::swap(&mut number, &mut kept);
        }
        endpoint.send(next, number).await.expect("the next stage waits for it");
    }
    kept
}

/// The caller, which is one of the processes, gives any numbers to the others, one for each. They end up in descending order.
pub async fn pipeline(processes: usize) {
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let name = |number: usize| format!("stage {number}");
    let start = |number| {
        let stage = stage(processes - number, net.endpoint(name(number)), net.address(name(number + 1)));
        task::spawn_named(name(number), stage)
    };
    let stages: Vec<_> = (1..processes).map(start).collect();
    let source = net.endpoint("source");
    for index in 0..stages.len() {
        source
            .send(net.address(name(1)), input(&format!("number[{index}]")))
            .await
            .expect("the first stage waits for it");
    }
    let mut sorted = Vec::new();
    // The last stage ends last.
    for stage in stages.into_iter().rev() {
        sorted.push(stage.await.expect("no stage panics"));
    }
    assert!(sorted.is_sorted_by(|less, greater| less <= greater), "{sorted:?}");
}
