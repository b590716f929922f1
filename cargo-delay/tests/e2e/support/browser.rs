//! Opens a page in headless Chromium. `CHROMIUM` names the program.

use std::{env, fs, os::unix::fs::MetadataExt as _, process::Command};

/// Runs the body of a function in `page`, once that has loaded, and returns the function's result.
pub(crate) fn evaluate(page: &str, function: &str) -> serde_json::Value {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("page.html");
    let script = format!(
        "onerror = (error) => document.title = error; onload = () => document.title = JSON.stringify((() => {{ {function} }})());"
    );
    fs::write(&file, format!("{page}<script>{script}</script>")).unwrap();
    let mut browser = Command::new(env::var_os("CHROMIUM").unwrap_or("chromium".into()));
    browser.args(["--headless", "--disable-gpu", "--window-size=1600,900", "--dump-dom"]);
    browser.args(["--disable-background-networking", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND"]);
    // Chromium does not start as root with its sandbox.
    browser.args((file.metadata().unwrap().uid() == 0).then_some("--no-sandbox"));
    browser.arg(format!("--user-data-dir={}", directory.path().join("profile").display()));
    let output = browser.arg(format!("file://{}", file.display())).output().expect("Chromium is installed");
    let dom = String::from_utf8_lossy(&output.stdout);
    let title = dom.split_once("<title>").and_then(|(_, rest)| rest.split_once("</title>"));
    let title = title.unwrap_or_else(|| panic!("{output:?}")).0.replace("&lt;", "<").replace("&gt;", ">");
    serde_json::from_str(&title).unwrap_or_else(|_| panic!("the script has failed: {title}"))
}
