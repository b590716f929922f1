//! Says why some writing requests of a test cannot be raced, and what the user can do about that.

use crate::execution::Execution;
use delay_sim::{
    scenario::{Callable, Obstacle, Role},
    wire::Fact,
};

const UNANSWERED: &str =
    "it has `Expect` or `Upgrade`, or the test does not wait for its response; send a plain request";

fn cause_and_remedy(obstacle: Obstacle) -> &'static str {
    match obstacle {
        Obstacle::Child => "the server is a child process; start the service within the test's process",
        Obstacle::NamedServer => "the server is outside the test; start the service within the test's process",
        Obstacle::Encoding => "the connection uses HTTP/2 or TLS; add `delay_testkit::RaceLayer` to the service",
        Obstacle::Oneshot => {
            "`oneshot` calls a service that is no `Router` of axum 0.7 or newer; import `delay_testkit::ServiceExt` in place of tower's"
        }
        Obstacle::LocalClient => "the framework's test client uses no socket; serve the application on 127.0.0.1",
        Obstacle::BodyType => "a middleware has its own type of body; wrap it in `actix_web::middleware::Compat`",
        Obstacle::Extensions => "the test sets its extensions, which actix cannot copy; set them in a middleware",
    }
}

/// The writing requests of the `default` execution that no race can hold, each with the cause and the remedy. Requests that are hidden
/// have no name. `seen` are the test's other requests.
pub(super) fn unraced(default: &Execution, seen: &[Callable]) -> Vec<(Option<String>, &'static str)> {
    // A test whose service is in sight may use other clients for its set-up, and so may the service's background tasks.
    let is_service_seen = seen.iter().any(|it| matches!(it.role, Role::Call | Role::Read));
    let named = default.values(Fact::Unraced).map(|it| (Some(it.name.0), it.obstacle));
    let hidden = default.values(Fact::HidesRequests).map(|it| (None, it));
    let counted = named.chain(hidden).filter(|(name, obstacle)| match obstacle {
        Obstacle::Child => true,
        Obstacle::NamedServer => !is_service_seen,
        _ => name.is_some() || seen.iter().all(|it| it.role == Role::Unhandled),
    });
    let unanswered = seen.iter().filter(|it| it.role == Role::Unraced).map(|it| (Some(it.name.0.clone()), UNANSWERED));
    counted.map(|(name, obstacle)| (name, cause_and_remedy(obstacle))).chain(unanswered).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::races::dependence::tests::exchange;
    use delay_sim::{scenario::Text, wire::UnracedRequest};

    #[test]
    fn a_service_in_sight_excuses_only_hidden_requests_and_those_to_named_servers() {
        let request = |(name, obstacle): (&str, _)| UnracedRequest { name: Text(name.to_owned()), obstacle };
        let mut default = Execution::default();
        default
            .facts
            .set(Fact::Unraced, &[("POST /a", Obstacle::Child), ("PUT /b", Obstacle::NamedServer)].map(request).into());
        default.facts.set(Fact::HidesRequests, &vec![Obstacle::Encoding]);
        assert!(unraced(&default, &[]).iter().map(|it| it.0.as_deref()).eq([Some("POST /a"), Some("PUT /b"), None]));
        let seen = [exchange("/c  "), Callable { role: Role::Unraced, ..exchange("/d  ") }];
        assert_eq!(
            unraced(&default, &seen),
            [(Some("POST /a".to_owned()), cause_and_remedy(Obstacle::Child)), (Some("/d".to_owned()), UNANSWERED)]
        );
    }
}
