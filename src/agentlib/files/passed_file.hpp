// Passes a descriptor over a Unix socket, with one byte.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <sys/socket.h>

#include <cstring>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

struct PassedFileMessage {
  PassedFileMessage() {
    head.msg_iov = &data;
    head.msg_iovlen = 1;
    head.msg_control = control;
    head.msg_controllen = sizeof control;
  }
  PassedFileMessage(const PassedFileMessage&) = delete;

  char byte = 0;
  iovec data{&byte, 1};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  msghdr head{};
};

inline bool pass_file(int socket, int file) {
  PassedFileMessage message;
  cmsghdr* header = CMSG_FIRSTHDR(&message.head);
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  header->cmsg_len = CMSG_LEN(sizeof file);
  std::memcpy(CMSG_DATA(header), &file, sizeof file);
  return ::sendmsg(socket, &message.head, MSG_NOSIGNAL) == 1;
}

// Does not wait. Returns no file if none has arrived.
inline OwnedFile take_passed_file(int socket) {
  PassedFileMessage message;
  if (::recvmsg(socket, &message.head, MSG_CMSG_CLOEXEC | MSG_DONTWAIT) != 1) return {};
  const cmsghdr* header = CMSG_FIRSTHDR(&message.head);
  if (header == nullptr || header->cmsg_type != SCM_RIGHTS) return {};
  int file = -1;
  std::memcpy(&file, CMSG_DATA(header), sizeof file);
  return OwnedFile(file);
}

}  // namespace cluster::agentlib
