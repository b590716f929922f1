//! Connections on working and on broken links.

use super::*;
use crate::{kernel::Barrier, wire::MILLISECOND};
use std::net::{Ipv4Addr, SocketAddr};

const SERVER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 80);

/// A new socket, whose descriptor is its index.
fn socket(kernel: &mut Kernel) -> usize {
    let socket = kernel.add_socket(Socket::new(0, Ipv4Addr::UNSPECIFIED.into(), true));
    kernel.open(socket.try_into().unwrap(), crate::kernel::FdKind::Simulated(Object::Socket(socket)), 0);
    socket
}

fn connect(kernel: &mut Kernel, client: usize) -> Result<(), i32> {
    kernel.connect(client, Endpoint::destination(0, SERVER), Answer::Usual)
}

fn listener(kernel: &mut Kernel, backlog: i32) -> usize {
    let listener = socket(kernel);
    kernel.bind(listener, SERVER).and_then(|()| kernel.listen(listener, backlog)).unwrap();
    listener
}

/// The client's and the server's end of a connection.
fn connection() -> (Kernel, usize, usize) {
    let mut kernel = Kernel::default();
    let (listener, client) = (listener(&mut kernel, 1), socket(&mut kernel));
    assert_eq!([(); 3].map(|()| connect(&mut kernel, client)), [Err(libc::EINPROGRESS), Ok(()), Err(libc::EISCONN)]);
    let server = kernel.accept(listener).unwrap();
    (kernel, client, server)
}

fn read(kernel: &mut Kernel, socket: usize) -> Result<Vec<u8>, i32> {
    kernel.receive_bytes(socket, usize::MAX, false)
}

#[test]
fn bytes_arrive_in_order_and_a_peek_leaves_them() {
    let (mut kernel, client, server) = connection();
    assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
    assert_eq!([b"ab", b"cd"].map(|bytes| kernel.send_bytes(client, bytes, 0)), [Ok(2), Ok(2)]);
    assert_eq!(kernel.receive_bytes(server, 3, true).unwrap(), b"abc");
    assert_eq!(kernel.receive_bytes(server, 1, false).unwrap(), b"a");
    assert_eq!(read(&mut kernel, server).unwrap(), b"bcd");
}

#[test]
fn a_port_without_a_listener_refuses() {
    let mut kernel = Kernel::default();
    let client = socket(&mut kernel);
    assert_eq!([(); 2].map(|()| connect(&mut kernel, client)), [Err(libc::EINPROGRESS), Err(libc::ECONNREFUSED)]);
}

#[test]
fn a_full_backlog_makes_a_client_retry_and_time_out_after_131_seconds() {
    let mut kernel = Kernel::default();
    listener(&mut kernel, 0);
    let [first, second] = [(); 2].map(|()| socket(&mut kernel));
    assert_eq!([first, second].map(|client| connect(&mut kernel, client)), [Err(libc::EINPROGRESS); 2]);
    assert_eq!([first, second].map(|client| connect(&mut kernel, client)), [Ok(()), Err(libc::EALREADY)]);
    let mut retries = Vec::new();
    while let Some(due) = kernel.next_due() {
        retries.push(due / SECOND);
        kernel.advance(due);
    }
    assert_eq!(retries, [1, 2, 3, 4, 5, 7, 11, 19, 35, 67, 131]);
    assert_eq!(connect(&mut kernel, second), Err(libc::ETIMEDOUT));
}

#[test]
fn a_writer_waits_until_the_reader_has_made_room() {
    let (mut kernel, client, server) = connection();
    let is_writable = |kernel: &Kernel| kernel.events(Object::Socket(client)) & OUT != 0;
    assert_eq!(kernel.send_bytes(client, &vec![0; 4 << 20], 0), Ok((2 << 20) + (128 << 10)));
    assert_eq!(kernel.send_bytes(client, b"x", 0), Err(libc::EAGAIN));
    kernel.receive_bytes(server, 1, false).unwrap();
    assert!(!is_writable(&kernel));
    kernel.receive_bytes(server, 1 << 20, false).unwrap();
    assert!(is_writable(&kernel));
}

#[test]
fn a_shutdown_ends_one_direction_after_its_bytes() {
    let (mut kernel, client, server) = connection();
    kernel.send_bytes(client, b"last", 0).unwrap();
    kernel.shutdown(client, libc::SHUT_WR).unwrap();
    assert_eq!(kernel.send_bytes(client, b"more", 0), Err(libc::EPIPE));
    assert_eq!([(); 2].map(|()| read(&mut kernel, server).unwrap()), [&b"last"[..], b""]);
    kernel.send_bytes(server, b"reply", 0).unwrap();
    assert_eq!(read(&mut kernel, client).unwrap(), b"reply");
}

#[test]
fn a_close_with_unread_bytes_resets_the_connection() {
    let (mut kernel, client, server) = connection();
    kernel.send_bytes(server, b"unread", 0).unwrap();
    kernel.close(client.try_into().unwrap());
    assert_eq!([(); 2].map(|()| read(&mut kernel, server)), [Err(libc::ECONNRESET), Ok(Vec::new())]);
}

#[test]
fn only_the_second_write_to_a_closed_peer_fails() {
    let (mut kernel, client, server) = connection();
    kernel.close(client.try_into().unwrap());
    assert_eq!([(); 2].map(|()| kernel.send_bytes(server, b"x", 0)), [Ok(1), Err(libc::EPIPE)]);
}

/// A connection from host 1 to host 0.
fn remote_connection() -> (Kernel, usize, usize) {
    let (mut kernel, client, server) = connection();
    kernel.sockets[client].host = 1;
    (kernel, client, server)
}

/// Moves the clock to `time`, and stops at each of the kernel's deadlines on the way.
fn run_until(kernel: &mut Kernel, time: u64) {
    while let Some(due) = kernel.next_due().filter(|due| *due <= time) {
        kernel.advance(due);
    }
    kernel.advance(time);
}

/// Runs all timers, and returns the milliseconds at which they have expired.
fn run_timers(kernel: &mut Kernel) -> Vec<u64> {
    let next = || kernel.next_due().inspect(|due| kernel.advance(*due));
    std::iter::from_fn(next).map(|due| due / MILLISECOND).collect()
}

fn cut_both_ways(kernel: &mut Kernel, heals: u64) {
    kernel.cut((0, 1), heals);
    kernel.cut((1, 0), heals);
}

fn set(kernel: &mut Kernel, socket: usize, level: i32, name: i32, values: &[i32]) {
    let bytes = values.iter().flat_map(|value| value.to_ne_bytes()).collect();
    kernel.set_option(socket, (level, name), bytes, kernel.now);
}

/// The first probe comes after 10 s of silence, and two more follow at intervals of 2 s.
fn keep_alive(kernel: &mut Kernel, socket: usize) {
    set(kernel, socket, libc::SOL_SOCKET, libc::SO_KEEPALIVE, &[1]);
    for (name, value) in [(libc::TCP_KEEPIDLE, 10), (libc::TCP_KEEPINTVL, 2), (libc::TCP_KEEPCNT, 3)] {
        set(kernel, socket, libc::IPPROTO_TCP, name, &[value]);
    }
}

#[test]
fn bytes_and_the_close_behind_them_arrive_at_the_first_retransmission_after_a_heal() {
    let (mut kernel, client, server) = remote_connection();
    cut_both_ways(&mut kernel, 8 * SECOND);
    kernel.send_bytes(client, b"late", 0).unwrap();
    kernel.close(client.try_into().unwrap());
    run_until(&mut kernel, 13 * SECOND);
    assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
    assert_eq!(run_timers(&mut kernel), [13_056]);
    assert_eq!([(); 2].map(|()| read(&mut kernel, server).unwrap()), [&b"late"[..], b""]);
}

#[test]
fn retransmission_gives_up_after_a_quarter_of_an_hour() {
    for (reports_unreachable, error) in [(false, libc::ETIMEDOUT), (true, libc::EHOSTUNREACH)] {
        let (mut kernel, client, server) = remote_connection();
        kernel.links.reports_unreachable = reports_unreachable;
        cut_both_ways(&mut kernel, 1000 * SECOND);
        assert_eq!(kernel.send_bytes(client, b"lost", 0), Ok(4));
        let expiries = run_timers(&mut kernel);
        assert_eq!((&expiries[..3], expiries.last()), (&[204, 408, 816][..], Some(&928_896)));
        assert_eq!(read(&mut kernel, client), Err(error));
        // The server has not been told, and finds out by writing.
        kernel.advance(1000 * SECOND);
        assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
        assert_eq!([(); 2].map(|()| kernel.send_bytes(server, b"x", 0)), [Ok(1), Err(libc::ECONNRESET)]);
    }
}

#[test]
fn a_closed_socket_gives_up_sooner() {
    let (mut kernel, client, server) = remote_connection();
    cut_both_ways(&mut kernel, 110 * SECOND);
    kernel.send_bytes(client, b"lost", 0).unwrap();
    kernel.close(client.try_into().unwrap());
    assert_eq!(run_timers(&mut kernel).last(), Some(&104_448));
    assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
}

#[test]
fn keepalive_has_no_timer_on_a_working_link_and_keeps_its_rhythm_after_a_cut() {
    let (mut kernel, client, _) = remote_connection();
    keep_alive(&mut kernel, client);
    assert_eq!(kernel.next_due(), None);
    kernel.advance(25 * SECOND);
    cut_both_ways(&mut kernel, 33 * SECOND);
    assert_eq!(run_timers(&mut kernel), [30_000, 32_000, 34_000]);
    assert_eq!(read(&mut kernel, client), Err(libc::EAGAIN));
    cut_both_ways(&mut kernel, 100 * SECOND);
    assert_eq!(run_timers(&mut kernel), [44_000, 46_000, 48_000, 50_000]);
    assert_eq!(read(&mut kernel, client), Err(libc::ETIMEDOUT));
}

#[test]
fn a_peer_finds_out_about_a_power_cut_only_by_sending() {
    let quiet: fn(&mut Kernel, usize) = |_, _| {};
    let fills_window: fn(&mut Kernel, usize) = |kernel, socket| _ = kernel.send_bytes(socket, &vec![0; 1 << 20], 0);
    for (prepare, error) in [(quiet, libc::EAGAIN), (keep_alive, libc::ECONNRESET), (fills_window, libc::ECONNRESET)] {
        let (mut kernel, client, server) = remote_connection();
        prepare(&mut kernel, client);
        cut_both_ways(&mut kernel, SECOND);
        kernel.send_bytes(server, b"unsent", 0).unwrap();
        kernel.cut_power(0);
        kernel.kill(0);
        run_timers(&mut kernel);
        assert_eq!(read(&mut kernel, client), Err(error));
    }
}

#[test]
fn a_segment_that_arrives_just_after_a_power_cut_is_retransmitted_and_then_reset() {
    let (mut kernel, client, _) = remote_connection();
    kernel.links.latencies.insert((1, 0), 10 * MILLISECOND);
    kernel.send_bytes(client, b"x", 0).unwrap();
    cut_both_ways(&mut kernel, SECOND);
    kernel.cut_power(0);
    run_until(&mut kernel, SECOND);
    assert_eq!(read(&mut kernel, client), Err(libc::EAGAIN));
    run_timers(&mut kernel);
    assert_eq!(read(&mut kernel, client), Err(libc::ECONNRESET));
}

#[test]
fn a_lost_write_succeeds_and_the_next_one_fails() {
    let (mut kernel, client, server) = remote_connection();
    assert_eq!(kernel.lose_write(client, b"lost"), Some(4));
    assert_eq!(kernel.send_bytes(client, b"x", 0), Err(libc::ECONNRESET));
    assert_eq!(read(&mut kernel, server), Err(libc::ECONNRESET));
}

#[test]
fn a_hold_loses_nothing_and_never_times_out() {
    let (mut kernel, client, server) = remote_connection();
    keep_alive(&mut kernel, client);
    kernel.set_barriers([((1, 0), Barrier::Hold)].into());
    kernel.send_bytes(client, b"held", 0).unwrap();
    assert_eq!((kernel.next_due(), read(&mut kernel, server)), (None, Err(libc::EAGAIN)));
    kernel.set_barriers([].into());
    assert_eq!(read(&mut kernel, server).unwrap(), b"held");
}

/// Random writes, cuts and latencies on one connection. Each cut heals long before TCP would give up.
#[test]
fn short_cuts_lose_and_reorder_no_byte() {
    for seed in 0..200 {
        let (mut random, (mut kernel, client, server)) = (crate::wire::Stream::new(seed, "cuts"), remote_connection());
        kernel.links.jitter = Some((seed, random.below(50) as u32));
        set(&mut kernel, client, libc::IPPROTO_TCP, libc::TCP_NODELAY, &[random.below(2) as i32]);
        let mut written = [Vec::new(), Vec::new()];
        for byte in 0..60 {
            let (side, now) = (random.below(2) as usize, kernel.now);
            if random.below(3) == 0 {
                kernel.cut((side, 1 - side), now + random.log_uniform(1, 3000) * MILLISECOND);
            } else {
                kernel.send_bytes([client, server][side], &[byte], 0).unwrap();
                written[side].push(byte);
            }
            run_until(&mut kernel, now + random.log_uniform(1, 500) * MILLISECOND);
        }
        run_timers(&mut kernel);
        assert_eq!([server, client].map(|socket| read(&mut kernel, socket).unwrap()), written, "seed {seed}");
    }
}

fn remote_connect(prepare: impl FnOnce(&mut Kernel, usize)) -> (u64, Result<(), i32>) {
    let mut kernel = Kernel::default();
    listener(&mut kernel, 1);
    let client = socket(&mut kernel);
    kernel.sockets[client].host = 1;
    prepare(&mut kernel, client);
    assert_eq!(connect(&mut kernel, client), Err(libc::EINPROGRESS));
    run_timers(&mut kernel);
    (kernel.now / MILLISECOND, connect(&mut kernel, client))
}

#[test]
fn a_handshake_waits_until_both_directions_work() {
    for link in [(0, 1), (1, 0)] {
        assert_eq!(remote_connect(|kernel, _| kernel.cut(link, 30 * SECOND)), (35_000, Ok(())));
    }
}

#[test]
fn an_unreachable_neighbour_ends_a_connect_after_three_seconds() {
    for (heals, expected) in [(2_500, (3_000, Ok(()))), (3_500, (3_000, Err(libc::EHOSTUNREACH)))] {
        let prepare = |kernel: &mut Kernel, _| {
            kernel.links.reports_unreachable = true;
            cut_both_ways(kernel, heals * MILLISECOND);
        };
        assert_eq!(remote_connect(prepare), expected);
    }
}

#[test]
fn small_buffers_grow_while_the_peer_reads() {
    let (mut kernel, client, server) = remote_connection();
    kernel.links.has_small_buffers = true;
    let mut round = || {
        let written = kernel.send_bytes(client, &vec![0; 4 << 20], 0).unwrap();
        assert_eq!(read(&mut kernel, server).unwrap().len(), written);
        written >> 10
    };
    assert_eq!([(); 12].map(|()| round()), [80, 80, 80, 120, 180, 270, 405, 607, 911, 1366, 2050, 2176]);
}

#[test]
fn shared_ports_lead_to_the_host_that_has_bound_them_last() {
    let mut kernel = Kernel { shares_ports: true, ..Kernel::default() };
    let bind = |kernel: &mut Kernel, host, ip: Ipv4Addr| {
        let socket = socket(kernel);
        kernel.sockets[socket].host = host;
        kernel.bind(socket, (ip, 80).into()).and_then(|()| kernel.listen(socket, 1)).map(|()| socket)
    };
    let owner = |kernel: &Kernel| kernel.with_owner(true, Endpoint::destination(3, SERVER)).host;
    assert_eq!(owner(&kernel), 3);
    bind(&mut kernel, 1, Ipv4Addr::LOCALHOST).unwrap();
    assert_eq!(bind(&mut kernel, 2, Ipv4Addr::UNSPECIFIED), Err(libc::EADDRINUSE));
    kernel.kill(1);
    assert_eq!(owner(&kernel), 1);
    let listener = bind(&mut kernel, 0, Ipv4Addr::UNSPECIFIED).unwrap();
    assert_eq!(owner(&kernel), 0);
    kernel.inherit(listener, 2);
    kernel.kill(2);
    assert!(owner(&kernel) == 2 && kernel.has_listener(Endpoint::destination(3, SERVER)));
}

#[test]
fn a_node_inherits_a_listener_with_its_connections_and_loses_those_in_a_power_cut() {
    let mut kernel = Kernel { shares_ports: true, ..Kernel::default() };
    let (listener, [early, slow]) = (listener(&mut kernel, 2), [(); 2].map(|()| socket(&mut kernel)));
    kernel.links.latencies.insert((1, 0), SECOND);
    kernel.sockets[slow].host = 1;
    assert_eq!([early, slow].map(|client| connect(&mut kernel, client)), [Err(libc::EINPROGRESS); 2]);
    kernel.inherit(listener, 2);
    run_timers(&mut kernel);
    assert_eq!(
        [early, slow].map(|client| (kernel.connection(client).hosts().1, kernel.sockets[client].peer.unwrap().host)),
        [(2, 2); 2]
    );
    kernel.cut_power(2);
    assert_eq!(kernel.accept(listener), Err(libc::EAGAIN));
}

#[test]
fn late_bytes_hold_back_the_close_behind_them() {
    let (mut kernel, client, server) = connection();
    kernel.send_bytes(client, b"held", 30 * SECOND).unwrap();
    kernel.close(client.try_into().unwrap());
    kernel.advance(30 * SECOND - 1);
    assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
    kernel.advance(30 * SECOND);
    assert_eq!([(); 2].map(|()| read(&mut kernel, server).unwrap()), [&b"held"[..], b""]);
}
