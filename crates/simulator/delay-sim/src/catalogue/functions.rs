//! The classes of libc's functions. The loader applies them when it binds a program's imports (`calls/imports.rs`).

use super::Class;
use std::{collections::BTreeMap, sync::LazyLock};

/// The functions that have a wrapper or a replacement which is right for a program.
const MODELLED: &str = "
    _Exit _Unwind_Find_FDE _Unwind_SetIP __cxa_atexit __cxa_finalize __open64_2 __open_2 __openat64_2 __openat_2 __read_chk
    __register_atfork __xpg_strerror_r _exit abort accept accept4 access aio_write aio_write64 bind bsd_signal chdir chmod chown
    clock_gettime clock_nanosleep close connect copy_file_range creat creat64 dlsym dup dup2 dup3 eaccess epoll_create epoll_create1
    epoll_ctl epoll_pwait epoll_pwait2 epoll_wait euidaccess eventfd eventfd_read eventfd_write exit faccessat fallocate fallocate64
    fchdir fchmod fchmodat fchown fchownat fcntl fcntl64 fdatasync fdopen fdopendir flock fopen fopen64 free fremovexattr freopen
    freopen64 fsetxattr fstatat fstatat64 fsync ftruncate ftruncate64 futimens futimes futimesat get_nprocs getaddrinfo getcwd
    getentropy getenv getpeername getpgid getpgrp getpid getppid getrandom getsockname getsockopt gettid gettimeofday getxattr
    inotify_add_watch inotify_init1 ioctl kill killpg lchmod lchown lgetxattr link linkat listen listxattr llistxattr localtime_r lockf lockf64
    lremovexattr lseek lseek64 lsetxattr lstat lstat64 lutimes memfd_create mkdir mkdirat mkdtemp mkfifo mkfifoat mknod mknodat
    mkostemp mkostemp64 mkostemps mkostemps64 mkstemp mkstemp64 mkstemps mkstemps64 mmap mmap64 mremap msync munmap nanosleep open
    open64 openat openat64 opendir pipe pipe2 poll popen posix_fallocate posix_fallocate64 posix_spawn
    posix_spawn_file_actions_addchdir posix_spawn_file_actions_addchdir_np posix_spawn_file_actions_adddup2
    posix_spawn_file_actions_init posix_spawnp ppoll prctl pread pread64 preadv preadv2 preadv64 preadv64v2 prlimit prlimit64
    pthread_cond_broadcast pthread_cond_clockwait pthread_cond_signal pthread_cond_timedwait pthread_cond_wait pthread_create
    pthread_detach pthread_getattr_np pthread_getname_np pthread_join pthread_key_create pthread_key_delete pthread_mutex_lock
    pthread_mutex_trylock pthread_mutex_unlock pthread_once pthread_rwlock_rdlock pthread_rwlock_tryrdlock pthread_rwlock_trywrlock
    pthread_rwlock_unlock pthread_rwlock_wrlock pthread_setname_np pthread_sigmask pthread_spin_lock pthread_spin_trylock
    pthread_spin_unlock pwrite pwrite64 pwritev pwritev2 pwritev64 pwritev64v2 quick_exit raise read readlink readlinkat readv
    realloc realpath recv recvfrom recvmmsg recvmsg remove removexattr rename renameat renameat2 rmdir scandir scandir64
    sched_getaffinity sched_getcpu sched_yield sem_post sem_trywait sem_wait send sendfile sendfile64 sendmmsg sendmsg sendto
    setenv setrlimit setrlimit64 setsid setsockopt setxattr shm_open shm_unlink shutdown sigaction sigaltstack signal sigprocmask sleep
    socket socketpair splice stat stat64 statfs statfs64 statvfs statvfs64 statx symlink symlinkat sync syncfs syscall sysconf system
    time timerfd_create timerfd_gettime timerfd_settime tmpfile tmpfile64 truncate truncate64 umask unlink unlinkat usleep utime
    unsetenv utimensat utimes wait wait3 wait4 waitid waitpid write writev";

/// The functions whose wrappers serve only the test.
const ONLY_FOR_TEST: &str = "
    alarm clock_getcpuclockid close_range closefrom execvp fork getpriority getsid process_vm_readv process_vm_writev pthread_kill
    ptrace sched_getparam sched_getscheduler sched_setaffinity sched_setparam sched_setscheduler select setitimer setpgid setpriority
    sigqueue tcsetpgrp tgkill timer_create";

/// Functions that compute, or that use only what [`Surroundings`](crate::real::surroundings::Surroundings) gives each program.
/// A function that keeps state in libc is not among them, since all programs share that state. [`base_name`] removes the decorations that these names lack.
const HARMLESS: [&str; 10] = [
    // The start of a program, its errors, and its libraries.
    "assert_fail backtrace backtrace_symbols chk_fail cxa_thread_atexit_impl dl_iterate_phdr _dl_find_object dladdr dlclose dlerror
     dlopen dlvsym errno_location getauxval gnu_get_libc_release gnu_get_libc_version h_errno_location libc_current_sigrtmax
     libc_current_sigrtmin libc_start_main longjmp _longjmp perror pthread_get_minstack setjmp _setjmp siglongjmp sigsetjmp
     stack_chk_fail tls_get_addr",
    // Memory.
    "aligned_alloc calloc getpagesize madvise mallinfo mallinfo2 malloc malloc_trim malloc_usable_size mallopt mincore mlock mprotect
     munlock posix_madvise posix_memalign reallocarray sbrk valloc",
    // Text, numbers and sorting.
    "abs atof atoi atol atoll basename bcmp bcopy bsearch btowc bzero copysign dirname div explicit_bzero fdelt ffs ffsl ffsll finite
     fnmatch frexp frexpf frexpl htonl htons index isalnum isalpha isascii isblank iscntrl isdigit isgraph isinf islower isnan isprint
     ispunct isspace isupper isxdigit labs ldexp ldexpf ldexpl ldiv llabs lldiv modf modff ntohl ntohs qsort rawmemchr
     regcomp regerror regexec regfree rindex scalbn sched_cpucount stpcpy stpncpy tolower toupper towlower towupper
     wctob wctype wcwidth xpg_basename",
    // Locales and dates.
    "asctime dcgettext dgettext difftime duplocale freelocale gettext gmtime iconv iconv_close iconv_open
     localeconv localtime mktime newlocale nl_langinfo timegm tzset uselocale",
    // Streams.
    "asprintf clearerr dprintf fclose feof ferror fflush fgetc fgets fileno flockfile fmemopen fprintf fputc fputs fread fscanf fseek
     fseeko ftell ftello funlockfile fwrite getc getdelim getline open_memstream overflow printf putc putchar puts rewind
     setbuf setvbuf snprintf sprintf sscanf uflow ungetc vasprintf vdprintf vfprintf vprintf vsnprintf vsprintf vsscanf",
    // Open files and directories.
    "alphasort closedir dirfd fgetxattr flistxattr fpathconf fstat fstatfs fstatvfs fxstat fxstatat getdents getmntent endmntent
     inotify_rm_watch lxstat pathconf posix_fadvise readahead readdir rewinddir seekdir setmntent sync_file_range telldir xstat",
    // The environment, the user and the machine.
    "clearenv clock_getres confstr endgrent endpwent get_nprocs_conf getegid geteuid getgid getgrent getgrgid getgrnam getgrouplist
     getgroups gethostname getloadavg getlogin getpwent getpwnam getpwuid getresgid getresuid getrlimit getuid putenv secure_getenv
     setgrent setpwent sysinfo uname",
    // Terminals and addresses.
    "cfgetispeed cfgetospeed cfmakeraw cfsetispeed cfsetospeed cfsetspeed cmsg_nxthdr freeaddrinfo freeifaddrs gai_strerror getifaddrs
     if_indextoname if_nametoindex isatty res_init tcdrain tcflush tcgetattr tcgetpgrp tcsetattr ttyname",
    // Threads, apart from their waits.
    "pthread_cond_destroy pthread_cond_init pthread_equal pthread_getspecific pthread_mutex_destroy pthread_mutex_init
     pthread_rwlock_destroy pthread_rwlock_init pthread_self pthread_setcancelstate pthread_setspecific pthread_spin_destroy
     pthread_spin_init sched_get_priority_max sched_get_priority_min sem_destroy sem_getvalue sem_init",
    // Sets of signals.
    "sigaddset sigdelset sigemptyset sigfillset sigismember",
];

/// The beginnings of the names of whole families that are harmless.
const HARMLESS_FAMILIES: &str = "
    ctype_ inet_ isoc23_ isoc99_ isw mb mem posix_spawn_file_actions_ posix_spawnattr_ pthread_attr_ pthread_condattr_
    pthread_mutexattr_ pthread_rwlockattr_ str wcr wcs wcto wmem";

static CLASSES: LazyLock<BTreeMap<&str, Class>> = LazyLock::new(|| {
    let lists = HARMLESS.map(|list| (list, Class::Harmless)).into_iter();
    let lists = lists.chain([(MODELLED, Class::Modelled), (ONLY_FOR_TEST, Class::NeedsRealProcess)]);
    lists.flat_map(|(list, class)| list.split_whitespace().map(move |name| (name, class))).collect()
});

/// A `name` without the marks of glibc's internal, fortified, unlocked, reentrant, localised and large-file variants.
fn base_name(name: &str) -> &str {
    let name = name.strip_prefix("__").unwrap_or(name);
    ["_chk", "_unlocked", "_r", "_l", "64"].iter().fold(name, |name, mark| name.strip_suffix(mark).unwrap_or(name))
}

/// Whether the table has exactly this `name`, as it must for each wrapper.
pub(crate) fn is_listed(name: &str) -> bool {
    CLASSES.contains_key(name)
}

/// The class of the function of libc with this `name`.
pub(crate) fn class(name: &str) -> Class {
    CLASSES.get(name).copied().unwrap_or_else(|| {
        // A variant of a modelled function would bypass the wrapper, so only harmless functions have variants.
        let base = base_name(name);
        let is_harmless = CLASSES.get(base) == Some(&Class::Harmless)
            || HARMLESS_FAMILIES.split_whitespace().any(|family| base.starts_with(family));
        if is_harmless { Class::Harmless } else { Class::NeedsRealProcess }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_function_has_two_classes() {
        let lists = HARMLESS.into_iter().chain([MODELLED, ONLY_FOR_TEST]);
        assert_eq!(lists.flat_map(str::split_whitespace).count(), CLASSES.len());
    }

    #[test]
    fn only_known_functions_and_the_variants_of_harmless_ones_are_allowed() {
        for name in ["memcpy", "__memcpy_chk", "readdir64_r", "fputs_unlocked", "__isoc23_strtol", "strtod_l"] {
            assert_eq!(class(name), Class::Harmless, "{name}");
        }
        for name in ["memfd_create", "killpg", "__read_chk"] {
            assert_eq!(class(name), Class::Modelled, "{name}");
        }
        for name in ["fork", "sigwait", "sem_timedwait", "getrusage", "__poll_chk", "a_function_of_the_future"] {
            assert_eq!(class(name), Class::NeedsRealProcess, "{name}");
        }
    }
}
