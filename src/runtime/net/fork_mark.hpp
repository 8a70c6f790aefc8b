// Detects that a process is a fork, with a memory page that the system clears in a child of fork.
#pragma once

namespace cluster::net {

class ForkMark {
 public:
  ForkMark();
  ~ForkMark();
  ForkMark(const ForkMark&) = delete;
  ForkMark& operator=(const ForkMark&) = delete;
  bool is_child() const { return page_ != nullptr && *page_ == 0; }

 private:
  volatile unsigned char* page_ = nullptr;  // nullptr if the system does not support such pages.
};

}  // namespace cluster::net
