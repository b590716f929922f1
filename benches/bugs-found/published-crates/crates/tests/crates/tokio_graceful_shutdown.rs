//! tokio-graceful-shutdown waits for all subsystems and collects their errors.
use crate::{PATIENCE, soon};
use std::io;
use tokio_graceful_shutdown::{SubsystemBuilder, SubsystemHandle, Toplevel, errors::GracefulShutdownError};

async fn fail(_: &mut SubsystemHandle) -> io::Result<()> {
    Err(io::Error::other("failed"))
}

async fn fail_on_shutdown(system: &mut SubsystemHandle) -> io::Result<()> {
    system.on_shutdown_requested().await;
    fail(system).await
}

#[tokio::test]
async fn a_failure_stops_the_others_and_every_error_is_reported() {
    let toplevel = Toplevel::new(async |system: &mut SubsystemHandle| {
        system.start(SubsystemBuilder::new("first", fail));
        system.start(SubsystemBuilder::new("second", fail_on_shutdown));
    });
    let result = soon(toplevel.handle_shutdown_requests(PATIENCE)).await;
    assert!(matches!(&result, Err(GracefulShutdownError::SubsystemsFailed(errors)) if errors.len() == 2), "{result:?}");
}
