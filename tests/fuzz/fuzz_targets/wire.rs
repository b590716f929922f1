//! Any bytes from a peer decode without a panic, and to the same result wherever a read ends. The first byte says where.

#![no_main]

use delay_api::net::cluster::fuzz;
use std::{
    pin::pin,
    task::{Context, Poll, Waker},
};
use tokio::io::AsyncReadExt;

type Message = (u64, Option<String>, Vec<i32>);

fn decode(bytes: &[u8], cut: usize) -> (Vec<Message>, String) {
    let (first, second) = bytes.split_at(cut.min(bytes.len()));
    match pin!(fuzz::decode(first.chain(second))).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(decoded) => decoded,
        Poll::Pending => unreachable!("a slice is always ready"),
    }
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    if let [cut, bytes @ ..] = bytes {
        assert_eq!(decode(bytes, 0), decode(bytes, usize::from(*cut)));
    }
});
