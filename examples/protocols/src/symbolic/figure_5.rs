//! The three processes of the paper's Figure 5. The third fails only if `x` overtakes the 4, and is `2 * y + 1`.

use delay::{
    Payload, Sym, input,
    net::{Delivery, Network},
    task,
};
use std::mem::ManuallyDrop;

/// The caller is the third process. Returns whether it comes to ERROR, which in the paper ends the execution: use `end = "body"`.
pub async fn reaches_error() -> bool {
    let net = Network::<Sym<i32>>::with_payload(Delivery::Unordered, Payload::visible());
    // The paper's queues never close, so no send can fail.
    let [p1, mut p2, mut p3] = ["p1", "p2", "p3"].map(|name| ManuallyDrop::new(net.endpoint(name)));
    let (x, y): (Sym<i32>, Sym<i32>) = (input("x"), input("y"));
    let messages = [(p2.address(), 1.into()), (p3.address(), 4.into()), (p3.address(), x)];
    task::spawn_named("p1", async move {
        for (to, value) in messages {
            p1.send(to, value).await.expect("it waits");
        }
    });
    task::spawn_named("p2", async move {
        p2.recv().await;
    });
    if p3.recv().await.message == y.wrapping_mul(2).wrapping_add(1) {
        return true;
    }
    p3.recv().await;
    false
}
