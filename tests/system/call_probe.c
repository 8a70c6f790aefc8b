// Prints whether the container's seccomp filter allows each socket family, and each system call
// that an argument names as NAME=NUMBER. See test_podman_parity.py.
//
// The calls have invalid arguments, and the kernel never runs them: a second filter passes them to
// a thread of this program. A refusal by the container's filter takes precedence over that.
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { probe_mark = -77777, intercepted = EDOTDOT };

static void* respond(void* listener) {
  for (;;) {
    struct seccomp_notif call = {0};
    if (ioctl(*(int*)listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) exit(1);
    struct seccomp_notif_resp response = {.id = call.id, .error = -intercepted};
    if (ioctl(*(int*)listener, SECCOMP_IOCTL_NOTIF_SEND, &response) != 0) exit(1);
  }
}

static const char* decision(long number, long first_argument) {
  syscall(number, first_argument, (long)probe_mark, -1L, -1L, -1L, -1L);
  return errno == intercepted ? "allowed" : "refused";
}

int main(int count, char** arguments) {
  struct sock_filter steps[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1])),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (unsigned)probe_mark, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  struct sock_fprog program = {.len = 4, .filter = steps};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  static int listener;
  listener = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER,
                          &program);
  pthread_t thread;
  if (listener < 0 || pthread_create(&thread, NULL, respond, &listener) != 0) {
    perror("cannot intercept system calls");
    return 1;
  }
  for (int i = 1; i < count; ++i) {
    const char* name = strsep(&arguments[i], "=");
    printf("call:%s=%s\n", name, decision(atol(arguments[i]), 0xffffffffL));
  }
  for (int family = 0; family < 48; ++family)
    printf("family:%d=%s\n", family, decision(SYS_socket, family));
  return 0;
}
