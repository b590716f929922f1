//! What a monitor prints stands in the schedule of the report, if the test is alone in its process.

use delay::{monitor, prelude::*};
use std::process::Command;

#[derive(Hash, Default)]
struct Total(u32);

impl Monitor for Total {
    type Event = u32;

    fn on(&mut self, amount: &u32) -> Result<(), String> {
        self.0 += amount;
        println!("total {}", self.0);
        if self.0 < 3 {
            return Ok(());
        }
        eprint!("over the limit\nby {}", self.0 - 2);
        Err("too much".to_owned())
    }
}

#[delay_test(expect = "fail")]
async fn a_monitor_that_prints() {
    monitor::register(Total::default());
    for amount in [1u32, 2] {
        println!("the body prints");
        announce(amount);
        task::yield_now().await;
    }
}

#[test]
fn the_prints_of_a_monitor_follow_the_announcement() {
    let mut test = Command::new(std::env::current_exe().expect("it runs"));
    test.args(["--exact", "specifications::prints::a_monitor_that_prints", "--nocapture"]).env_clear();
    let output = test.output().expect("it starts");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}");
    let (_, schedule) = said.split_once("\nschedule: ").expect("there is a report");
    let without_place = |line: &str| line.split(file!()).next().unwrap_or_default().trim().to_owned() + "\n";
    let schedule: String = schedule.lines().map(without_place).collect();
    let first = "main  announces 1\nTotal prints: total 1\n1  main  goes on\n";
    let second = "main  announces 2\nTotal prints: total 3\nTotal prints: over the limit\nTotal prints: by 1\n";
    assert!(schedule.contains(first) && schedule.contains(second) && !schedule.contains("the body prints"), "{said}");
}
