// Enters the namespaces of a running process.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

class TaskNamespaces {
 public:
  TaskNamespaces() = default;
  TaskNamespaces(const TaskNamespaces&) = delete;
  ~TaskNamespaces() { clear(); }

  // Finds the namespaces of `process` in which this process is not. With `only_network`, it leaves
  // out all that are not needed to enter the network. Returns false and sets errno if it may not.
  bool open(pid_t process, bool only_network);
  // Call `join_first`, fork, and call `join_rest` in the child: only new children enter a pid
  // namespace. Both return false and set errno after a failure.
  bool join_first();
  bool join_rest();
  // Makes `join_rest` enter the root of the mount namespace, even if the process has used chroot.
  void ignore_chroot();

 private:
  struct Namespace {
    int kind;  // CLONE_NEW*
    int file;
  };
  void find_outer();
  bool join(int kind);
  void clear();

  std::vector<Namespace> namespaces_;
  int outer_ =
      -1;          // The user namespace that owns the network, if it is another than the process's.
  int root_ = -1;  // The process's root directory; -1: the same as ours.
};
