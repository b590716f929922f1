//! Scenarios for a cluster, of any size.
//!
//! All but [`on_clocks`] play the servers' timers: so many times in all, the timer of any one server runs out. That keeps
//! executions finite, and covers whatever timeouts the servers might draw. The driver pauses after each thing it does.
//! With `time = "real"` it may go on at any moment; with `time = "ordered"` the cluster comes to rest first.
//!
//! Faults are the test's to allow. They strike servers and what these send each other, not clients and timers.

use super::{Bug, Client, Command, Index, Members, Message, Request, Timer, abstraction, serve, spec};
use delay::{
    Payload, announce, checkpoint, choose,
    net::{Address, Delivery, Endpoint, Link, Network},
    node::Node,
    task,
    time::{Duration, sleep},
};

/// Long enough for an election, or to commit an entry.
const PAUSE: Duration = Duration::from_millis(100);

/// What clients see, of a cluster and of its abstraction alike.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Seen {
    /// A client submits this command.
    Asked(Command),
    /// The client is told at which index the command is committed, or is refused.
    Told(Command, Option<Index>),
}

/// Servers that time out when they are told to.
struct Cluster {
    net: Network<Message>,
    servers: Vec<Address>,
    timer: Endpoint<Message>,
}

impl Cluster {
    /// So many servers, of which the first `founders` are members.
    fn start(nodes: usize, founders: usize, bug: Bug) -> Self {
        let net = network();
        let servers = start_servers(&net, nodes, founders, |_| Timer::External, bug);
        Self { timer: net.endpoint("timer"), net, servers }
    }

    /// Lets any server time out, and says which. Unless the search chooses otherwise, they take turns.
    async fn time_out(&self, round: u32) -> Address {
        checkpoint(&round);
        let turn = round as usize + choose(self.servers.len()).await;
        let server = self.servers[turn % self.servers.len()];
        // The timer of a server that is down is down with it.
        let _ = self.timer.send(server, Message::Timeout).await;
        sleep(PAUSE).await;
        server
    }

    /// A new client asks one server, and nobody waits for its answer.
    async fn submit(&self, name: String, server: Address, request: Request) {
        let client = Client::new(self.net.endpoint(&name), vec![server]);
        task::spawn_named(name, async move {
            client.submit(request).await;
        });
        sleep(PAUSE).await;
    }
}

/// Elections and heartbeats, with empty logs.
pub async fn elections(nodes: usize, timeouts: u32, bug: Bug) {
    replication(nodes, timeouts, 0, bug).await;
}

/// After each timeout, while there are commands left, a client takes one to the server that timed out: it is the
/// likeliest leader.
pub async fn replication(nodes: usize, timeouts: u32, commands: u32, bug: Bug) {
    spec::register_all();
    let cluster = Cluster::start(nodes, nodes, bug);
    for round in 0..timeouts {
        let server = cluster.time_out(round).await;
        if round < commands {
            cluster.submit(format!("client {}", round + 1), server, Request::Record(round + 1)).await;
        }
    }
}

/// As [`replication`] with a command after every timeout, beside one spare server. After the first command an operator
/// adds the spare, or removes any member.
pub async fn membership(nodes: usize, timeouts: u32, bug: Bug) {
    spec::register_all();
    let cluster = Cluster::start(nodes + 1, nodes, bug);
    for round in 0..timeouts {
        let server = cluster.time_out(round).await;
        cluster.submit(format!("client {}", round + 1), server, Request::Record(round + 1)).await;
        if round == 0 {
            let change = match choose(nodes + 1).await {
                0 => Request::Add(cluster.servers[nodes]),
                member => Request::Remove(cluster.servers[member - 1]),
            };
            cluster.submit("operator".to_owned(), server, change).await;
        }
    }
}

/// Servers on their own clocks elect a leader. It commits a command, the addition of a spare server and its own removal;
/// then the others commit a command. For `time = "ordered"` and no faults; heartbeats go on until a `horizon` or `end = "body"`.
///
/// # Panics
/// If a request is not committed at the next index.
pub async fn on_clocks(nodes: usize, bug: Bug) {
    spec::register_all();
    let net = network();
    let servers = start_servers(&net, nodes + 1, nodes, |seed| Timer::Clock { shortest: PAUSE, seed }, bug);
    let submit = async |index: Index, to: &[Address], request| {
        let client = Client::new(net.endpoint(format!("client {index} of {}", to[0])), to.to_vec());
        client.submit(request).await.inspect(|at| assert_eq!(*at, index, "the index of {request:?}"))
    };
    // The longest election timeout.
    sleep(2 * PAUSE).await;
    let mut leader = None;
    for server in &servers {
        if submit(1, &[*server], Request::Record(1)).await.is_some() {
            leader = Some(*server);
        }
    }
    let leader = leader.expect("a leader is elected");
    submit(2, &[leader], Request::Add(servers[nodes])).await.expect("the spare is added");
    submit(3, &[leader], Request::Remove(leader)).await.expect("the leader is removed");
    sleep(2 * PAUSE).await;
    let others: Vec<_> = servers.iter().copied().filter(|server| *server != leader).collect();
    submit(4, &others, Request::Record(2)).await.expect("another leader is elected");
}

/// After each timeout a client looks for the leader and announces what it has [`Seen`]. No monitor is registered: this
/// is for a comparison with [`clients_of_one_log`].
pub async fn clients_of_a_cluster(nodes: usize, clients: u32, bug: Bug) {
    let cluster = Cluster::start(nodes, nodes, bug);
    for round in 0..clients {
        cluster.time_out(round).await;
        start_client(&cluster.net, cluster.servers.clone(), round + 1);
        sleep(PAUSE).await;
    }
}

/// The same clients, with the abstraction in the cluster's place.
pub async fn clients_of_one_log(clients: u32) {
    let net = network();
    task::spawn_named("log", abstraction::log(net.endpoint("log")));
    for command in 1..=clients {
        start_client(&net, vec![net.address("log")], command);
        sleep(PAUSE).await;
    }
}

fn network() -> Network<Message> {
    let reliable = Link::any().when(|_, _, message| !matches!(message, Message::Peer(..)));
    Network::builder(Delivery::PerSender).payload(Payload::visible().cloned()).link(reliable).build()
}

/// Each server is a node. `timer` is given its number.
fn start_servers(
    net: &Network<Message>,
    nodes: usize,
    founders: usize,
    timer: impl Fn(u64) -> Timer,
    bug: Bug,
) -> Vec<Address> {
    let servers: Vec<_> = (1..=nodes).map(|number| net.address(format!("s{number}"))).collect();
    let founders: Members = servers[..founders].iter().copied().collect();
    for (number, server) in (1..).zip(&servers) {
        let (net, name, founders, timer) = (net.clone(), server.name(), founders.clone(), timer(number));
        Node::start(name, move || serve(net.endpoint(name), founders.clone(), timer, bug));
    }
    servers
}

fn start_client(net: &Network<Message>, servers: Vec<Address>, command: Command) {
    let name = format!("client {command}");
    let client = Client::new(net.endpoint(&name), servers);
    task::spawn_named(name, async move {
        announce(Seen::Asked(command));
        let index = client.submit(Request::Record(command)).await;
        announce(Seen::Told(command, index));
    });
}
