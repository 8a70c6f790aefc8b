// The system calls that the default filter allows with any arguments. Spaces separate the names.
// seccomp.cpp has the rules that depend on arguments, and those for the newest calls.
#pragma once

#include <linux/capability.h>

namespace cluster::agentlib {

inline constexpr const char* unprivileged_calls =
    // Descriptors and their data.
    "open openat openat2 creat close close_range dup dup2 dup3 fcntl flock ioctl pipe pipe2 lseek "
    "read readv pread64 preadv preadv2 write writev pwrite64 pwritev pwritev2 sendfile splice tee "
    "vmsplice copy_file_range readahead fadvise64 fallocate truncate ftruncate sync syncfs fsync "
    "fdatasync sync_file_range io_setup io_submit io_cancel io_getevents io_pgetevents io_destroy "
    // Names and attributes of files.
    "getcwd chdir fchdir getdents getdents64 mkdir mkdirat rmdir mknod mknodat link linkat "
    "symlink symlinkat readlink readlinkat rename renameat renameat2 unlink unlinkat "
    "name_to_handle_at access faccessat faccessat2 stat lstat fstat newfstatat statx statfs "
    "fstatfs umask chmod fchmod fchmodat chown lchown fchown fchownat utime utimes futimesat "
    "utimensat getxattr lgetxattr fgetxattr setxattr lsetxattr fsetxattr listxattr llistxattr "
    "flistxattr removexattr lremovexattr fremovexattr "
    // Events.
    "select pselect6 poll ppoll epoll_create epoll_create1 epoll_ctl epoll_wait epoll_pwait "
    "epoll_pwait2 epoll_ctl_old epoll_wait_old eventfd eventfd2 inotify_init inotify_init1 "
    "inotify_add_watch inotify_rm_watch fanotify_mark "
    // Memory.
    "brk mmap mremap munmap mprotect madvise msync mincore remap_file_pages mlock mlock2 munlock "
    "mlockall munlockall membarrier memfd_create pkey_alloc pkey_mprotect pkey_free mbind "
    "get_mempolicy set_mempolicy "
    // Processes and threads.
    "fork vfork execve execveat exit exit_group wait4 waitid getpid getppid gettid getpgid "
    "getpgrp setpgid getsid setsid prctl arch_prctl modify_ldt seccomp futex rseq set_tid_address "
    "get_robust_list set_robust_list get_thread_area set_thread_area pidfd_open pidfd_getfd "
    "ptrace process_vm_readv process_vm_writev "
    // Scheduling, limits and facts about the machine.
    "getpriority setpriority ioprio_get ioprio_set sched_yield sched_getaffinity "
    "sched_setaffinity sched_getattr sched_setattr sched_getparam sched_setparam "
    "sched_getscheduler sched_setscheduler sched_get_priority_min sched_get_priority_max "
    "sched_rr_get_interval getrlimit setrlimit prlimit64 getrusage times getcpu getrandom sysinfo "
    "uname "
    // Credentials.
    "capget capset getuid geteuid getresuid setuid setreuid setresuid setfsuid getgid getegid "
    "getresgid setgid setregid setresgid setfsgid getgroups setgroups "
    // Signals.
    "kill tkill tgkill pidfd_send_signal rt_sigqueueinfo rt_tgsigqueueinfo rt_sigaction "
    "rt_sigprocmask rt_sigpending rt_sigsuspend rt_sigtimedwait rt_sigreturn sigaltstack signalfd "
    "signalfd4 pause restart_syscall "
    // Time. adjtimex also reads the clock's state, and the kernel demands CAP_SYS_TIME for changes.
    "time gettimeofday clock_gettime clock_getres adjtimex clock_adjtime nanosleep "
    "clock_nanosleep alarm getitimer setitimer timer_create timer_settime timer_gettime "
    "timer_getoverrun timer_delete timerfd_create timerfd_settime timerfd_gettime "
    // Sockets and IPC.
    "socketpair bind listen accept accept4 connect shutdown getsockname getpeername getsockopt "
    "setsockopt sendto sendmsg sendmmsg recvfrom recvmsg recvmmsg msgget msgsnd msgrcv msgctl "
    "semget semop semtimedop semctl shmget shmat shmdt shmctl mq_open mq_timedsend "
    "mq_timedreceive mq_notify mq_getsetattr mq_unlink "
    // The forms of these calls on 32-bit processors.
    "_llseek _newselect fcntl64 sendfile64 fadvise64_64 truncate64 ftruncate64 readdir stat64 "
    "lstat64 fstat64 fstatat64 statfs64 fstatfs64 mmap2 waitpid nice ugetrlimit signal sigaction "
    "sigprocmask sigpending sigsuspend sigreturn socketcall send recv ipc chown32 lchown32 "
    "fchown32 getuid32 geteuid32 getresuid32 setuid32 setreuid32 setresuid32 setfsuid32 getgid32 "
    "getegid32 getresgid32 setgid32 setregid32 setresgid32 setfsgid32 getgroups32 setgroups32 "
    "clock_gettime64 clock_adjtime64 timer_settime64 timer_gettime64 timerfd_settime64 "
    "timerfd_gettime64 clock_getres_time64 clock_nanosleep_time64 futex_time64 "
    "io_pgetevents_time64 mq_timedsend_time64 mq_timedreceive_time64 ppoll_time64 pselect6_time64 "
    "recvmmsg_time64 rt_sigtimedwait_time64 sched_rr_get_interval_time64 semtimedop_time64 "
    "utimensat_time64 arm_fadvise64_64 arm_sync_file_range breakpoint cacheflush get_tls set_tls ";

struct PrivilegedCalls {
  int capability;
  const char* names;
};

inline constexpr PrivilegedCalls privileged_calls[] = {
    {CAP_BPF, "bpf"},
    {CAP_DAC_READ_SEARCH, "open_by_handle_at"},
    {CAP_PERFMON, "perf_event_open"},
    {CAP_SYSLOG, "syslog"},
    {CAP_SYS_ADMIN,
     "clone clone3 unshare setns sethostname setdomainname chroot mount umount umount2 fsopen "
     "fsconfig fsmount fspick open_tree move_mount mount_setattr quotactl quotactl_fd "
     "fanotify_init lookup_dcookie bpf perf_event_open syslog"},
    {CAP_SYS_BOOT, "reboot kexec_load kexec_file_load"},
    {CAP_SYS_CHROOT, "chroot"},
    {CAP_SYS_MODULE, "init_module finit_module delete_module"},
    {CAP_SYS_NICE, "move_pages migrate_pages"},
    {CAP_SYS_PACCT, "acct"},
    {CAP_SYS_PTRACE, "kcmp process_madvise userfaultfd"},
    {CAP_SYS_RAWIO, "ioperm iopl"},
    {CAP_SYS_TIME, "stime settimeofday clock_settime clock_settime64"},
    {CAP_SYS_TTY_CONFIG, "vhangup"},
};

}  // namespace cluster::agentlib
