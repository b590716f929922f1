//! The checks for unsafe code, on the programs of `tests/unchanged/memory.rs` and on that of the guide.

use crate::support::{
    guide::{first_block, quoted_output},
    project::Project,
};

#[test]
fn bugs_in_unsafe_code_are_found_explained_and_pinned() {
    let chapter = include_str!("../../../../docs/guide/unsafe-code.md");
    let project = Project::without_delay("memory", include_str!("../../unchanged/memory.rs"), "");
    let answer = first_block(chapter, "rust");
    project.write("tests/answer.rs", answer);
    let run = |words: &str| project.delay(&words.split(' ').collect::<Vec<_>>());

    let outcome = run("test --lib --samples 400 --test-threads 1").ends_with(100);
    outcome.says(&[
        "main accesses invalid memory (signal 11, SIGSEGV), through a pointer that it has read from freed memory\n  at src/lib.rs:53",
        "frees memory a second time\n  at src/lib.rs:68\n  earlier, ",
        "note: this value comes from freed memory",
        "main accesses invalid memory (signal 11, SIGSEGV), through a null pointer",
        "main uses an atomic in freed memory\n  at src/lib.rs:58",
        "earlier, thread 1 frees the memory, at src/lib.rs:42",
        "treats all atomics as SeqCst; --check-memory checks both",
        "7 passed (1 sequential), 6 failed",
    ]);

    let outcome = run("test --check-memory --samples 200 --test-threads 1 --skip fails_").ends_with(0);
    let outcome = outcome.says(&quoted_output(chapter)).does_not_say("--check-memory checks both");
    outcome.says(&[
        "is_stale_without_a_full_fence: weak-memory",
        "reads a stale value, at src/lib.rs:85",
        "stores 1, which",
        "misses, at src/lib.rs:83",
        "too weak: ",
        "stores 1 with Release, and has no SeqCst fence after that, at src/lib.rs:83",
        "passes_with_a_full_fence: 400 schedules, data races and stale reads checked in 200",
        "races_under_a_read_lock: data-race",
        "data race in Shared::increment",
        "nothing orders these two accesses",
        "3 with a risk",
    ]);
    run("test --check-memory --samples 400 fails_reading")
        .ends_with(100)
        .says(&["main reads freed memory", "earlier, thread 1 frees"]);

    // A pin brings its checks along, so it needs no flag.
    for name in ["answer__reads_the_answer", "memory__is_stale_without_a_full_fence"] {
        run(&format!("pin {}", Project::trace("memory", name).display())).ends_with(0).says(&["it still fails"]);
    }
    let only_pins = "test --max-delays 0 reads_the_answer is_stale";
    run(only_pins).ends_with(100).says(&["found by a pin", "0 passed, 2 failed"]);
    let fixed = answer
        .replace("Ordering::Relaxed", "Ordering::*")
        .replace("true, Relaxed", "true, Release")
        .replace("(Relaxed", "(Acquire");
    project.write("tests/answer.rs", &fixed);
    run("test --samples 20 reads_the_answer").ends_with(0).says(&["1 passed"]);
}
