//! The real sockets and files.

pub use std::fs::{File, OpenOptions};
pub use tokio::net::{TcpListener, TcpStream};

pub fn sync_dir(dir: &std::path::Path) -> std::io::Result<()> {
    File::open(dir)?.sync_all()
}
