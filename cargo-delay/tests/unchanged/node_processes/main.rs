//! The server of `tests.rs`. Usage: server PORT [MODE]

use std::{
    env, fs,
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    process,
    sync::atomic::{AtomicU8, Ordering::SeqCst},
    thread,
    time::Duration,
};

static ANSWERS: AtomicU8 = AtomicU8::new(0);

fn main() {
    let words: Vec<String> = env::args().collect();
    let (port, mode) = (words[1].parse::<u16>().unwrap(), words.get(2).map_or("", String::as_str));
    let is_restarted = fs::create_dir(env::temp_dir().join(&words[1])).is_err();
    match mode {
        "exit" if is_restarted => process::exit(3),
        "panic" => drop(thread::spawn(move || assert!(!is_restarted, "recovery is broken"))),
        _ => {}
    }
    let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    // A proxy keeps one connection to the server on the port before its own.
    let mut peer = (mode == "proxy").then(|| TcpStream::connect(("127.0.0.1", port - 1)).unwrap());
    for mut stream in listener.incoming().flatten() {
        let mut answer = || match &mut peer {
            Some(peer) => {
                peer.set_read_timeout(Some(Duration::from_millis(500))).unwrap();
                peer.write_all(&[0]).and_then(|()| peer.read_exact(&mut [0])).is_ok().into()
            }
            None => ANSWERS.fetch_add(1, SeqCst) + 1,
        };
        while stream.read_exact(&mut [0]).is_ok() && stream.write_all(&[answer()]).is_ok() {}
    }
}
