//! Scenarios for the device's driver, of any size.
//!
//! System, application and user act side by side and at any pace. The system powers the device up, and then `cycles` times
//! down and up again; if an order of its is never obeyed, that is a deadlock.

use super::{Bug, Fx2, Message, Peers, Power, Progress, Request, Switches, abstraction, spec, timer};
use delay::{
    Payload, announce, checkpoint, flip,
    inbox::Inbox,
    net::{Address, Delivery, Endpoint, Envelope, Network},
    receive, task,
    time::Duration,
};

const DEBOUNCE: Duration = Duration::from_millis(10);

/// The part of the operating system that manages power, and plug and play.
struct System {
    inbox: Inbox<Endpoint<Message>>,
    driver: Address,
}

impl System {
    /// Stops early once it has heard that the cable is pulled.
    async fn cycle_power(&mut self, cycles: u32) {
        for turn in 0..=2 * cycles {
            checkpoint(&(turn, &self.inbox));
            if self.inbox.deferred().next().is_some() {
                return;
            }
            if turn % 2 == 0 {
                announce(Progress::Powered(Power::Up));
                self.order(Message::D0Entry).await;
            } else {
                self.order(Message::D0Exit).await;
                announce(Progress::Powered(Power::Down));
            }
        }
    }

    async fn remove(&mut self) {
        receive!(self.inbox, "watching the port", { Envelope { message: Message::Unplugged, .. } => {} });
        self.order(Message::SurpriseRemoval).await;
        announce(Progress::Powered(Power::Removed));
    }

    async fn order(&mut self, order: Message) {
        self.inbox.source().send(self.driver, order).await.expect("the driver stays");
        receive!(self.inbox, "waiting for the driver", {
            Envelope { message: Message::Obeyed, .. } => {}
            defer Envelope { message: Message::Unplugged, .. },
        });
    }
}

/// The user moves the switches so many times.
pub async fn switches(changes: Switches, cycles: u32, bug: Bug) {
    plugged_in(0, changes, cycles, bug).await;
}

/// The application submits so many requests, and may cancel each.
pub async fn requests(requests: Request, cycles: u32, bug: Bug) {
    plugged_in(requests, 0, cycles, bug).await;
}

/// Both at once.
pub async fn plugged_in(requests: Request, changes: Switches, cycles: u32, bug: Bug) {
    let (_, mut system) = start(requests, changes, bug);
    system.cycle_power(cycles).await;
}

/// Both at once, and at some time the cable is pulled.
pub async fn removal(requests: Request, changes: Switches, cycles: u32, bug: Bug) {
    let (net, mut system) = start(requests, changes, bug);
    let (cable, ends) = (net.endpoint("cable"), [net.address("device"), net.address("system")]);
    task::spawn_named("cable", async move {
        for end in ends {
            cable.send(end, Message::Unplugged).await.expect("device and system stay");
        }
    });
    system.cycle_power(cycles).await;
    system.remove().await;
}

/// Starts all but the system, which is the caller's to play.
fn start(requests: Request, changes: Switches, bug: Bug) -> (Network<Message>, System) {
    spec::register_all();
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let [driver, system, application, device, timer] =
        ["driver", "system", "application", "device", "timer"].map(|name| net.address(name));
    let peers = Peers { system, application, device, timer };
    let system = System { inbox: Inbox::new(net.endpoint("system")), driver };
    task::spawn_named("driver", Fx2::new(net.endpoint("driver"), peers, bug).serve());
    task::spawn_named("timer", timer::serve(net.endpoint("timer"), DEBOUNCE));
    task::spawn_named("device", abstraction::device(net.endpoint("device"), driver));
    task::spawn_named("application", submit(net.endpoint("application"), driver, requests));
    task::spawn_named("user", move_switches(net.endpoint("user"), device, changes));
    (net, system)
}

/// The application listens for good, so that it hears of a second completion too.
async fn submit(endpoint: Endpoint<Message>, driver: Address, requests: Request) {
    for request in 1..=requests {
        announce(Progress::Submitted(request));
        endpoint.send(driver, Message::Submit(request)).await.expect("the driver stays");
    }
    for request in 1..=requests {
        checkpoint(&request);
        if flip().await {
            announce(Progress::Cancelled(request));
            endpoint.send(driver, Message::Cancel(request)).await.expect("the driver stays");
        }
    }
    let mut inbox = Inbox::new(endpoint);
    loop {
        checkpoint(&inbox);
        announce(receive!(inbox, "waiting for completions", {
            Envelope { message: Message::Completed(request, status), .. } => Progress::Completed(request, status),
        }));
    }
}

async fn move_switches(endpoint: Endpoint<Message>, device: Address, changes: Switches) {
    for switches in 1..=changes {
        endpoint.send(device, Message::Switched(switches)).await.expect("the device stays");
    }
}
