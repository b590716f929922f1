//! ractor's actors can be stopped or drained while others talk to them.
use crate::{race, soon};
use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};
use tokio::sync::oneshot;

type Ping = RpcReplyPort<()>;

struct Echo;

impl Actor for Echo {
    type Arguments = ();
    type Msg = Ping;
    type State = ();

    async fn pre_start(&self, _: ActorRef<Ping>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(&self, _: ActorRef<Ping>, reply: Ping, (): &mut ()) -> Result<(), ActorProcessingErr> {
        Ok(reply.send(())?)
    }
}

async fn echo() -> ActorRef<Ping> {
    Actor::spawn(None, Echo, ()).await.unwrap().0
}

#[tokio::test]
async fn drain_handles_every_accepted_message() {
    let actor = echo().await;
    let (caller, (reply, answer)) = (actor.clone(), oneshot::channel());
    let drain = async move { actor.drain_and_wait(None).await.unwrap() };
    let (accepted, ()) = race(async move { caller.cast(reply.into()).is_ok() }, drain).await;
    assert_eq!(soon(answer).await.is_ok(), accepted);
}

#[tokio::test]
async fn a_new_child_does_not_outlive_its_supervisor() {
    let parent = echo().await;
    let spawn = Actor::spawn_linked(None, Echo, (), parent.get_cell());
    if let (Ok((_child, stopped)), ()) = race(spawn, async move { parent.stop(None) }).await {
        soon(stopped).await.unwrap();
    }
}

#[tokio::test]
async fn a_call_to_a_stopping_actor_returns() {
    let actor = echo().await;
    let caller = actor.clone();
    let call = async move { drop(caller.call(|reply| reply, None).await) };
    race(call, async move { actor.stop(None) }).await;
}

mod bugs {
    use super::*;

    /// An actor that is drained before its task first runs fails with `ActorAlreadyStarted`.
    #[tokio::test]
    async fn drain_handles_a_message_sent_during_startup() {
        let (actor, _started) = ractor::ActorRuntime::spawn_instant(None, Echo, ()).unwrap();
        let (reply, answer) = oneshot::channel();
        actor.cast(reply.into()).unwrap();
        tokio::spawn(async move { actor.drain() }).await.unwrap().unwrap();
        soon(answer).await.expect("the message was dropped");
    }
}
