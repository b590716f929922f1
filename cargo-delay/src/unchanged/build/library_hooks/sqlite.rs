//! Not part of this crate: in the copy of libsqlite3-sys, these functions hide the bindings with the same names.
//!
//! The functions are always inlined, because traces name a step within SQLite after the function that has called SQLite.
//! A statement is reported once it has run, since the schedule may delay the statement at one of SQLite's locks.

extern crate alloc;

use super::tell;
use crate::bindings::{self, sqlite3, sqlite3_stmt};
use core::ffi::{CStr, c_char, c_int, c_void};

unsafe fn executed(connection: *mut sqlite3, sql: *const c_char) {
    if !sql.is_null() {
        tell("statement", &alloc::format!("{:p} {}", connection, CStr::from_ptr(sql).to_string_lossy()));
    }
}

#[inline(always)]
pub unsafe extern "C" fn sqlite3_step(statement: *mut sqlite3_stmt) -> c_int {
    let is_first_step = tell("wants statements", "") && bindings::sqlite3_stmt_busy(statement) == 0;
    let result = bindings::sqlite3_step(statement);
    if is_first_step {
        executed(bindings::sqlite3_db_handle(statement), bindings::sqlite3_sql(statement));
    }
    result
}

#[inline(always)]
pub unsafe extern "C" fn sqlite3_exec(
    connection: *mut sqlite3,
    sql: *const c_char,
    callback: Option<unsafe extern "C" fn(*mut c_void, c_int, *mut *mut c_char, *mut *mut c_char) -> c_int>,
    argument: *mut c_void,
    error: *mut *mut c_char,
) -> c_int {
    let result = bindings::sqlite3_exec(connection, sql, callback, argument, error);
    if tell("wants statements", "") {
        executed(connection, sql);
    }
    result
}
