#include "network/netlink.hpp"

#include <linux/netlink.h>
#include <sys/socket.h>

#include <cerrno>

std::string netlink_attribute(std::uint16_t type, const std::string& value) {
  std::string bytes =
      netlink_bytes(nlattr{static_cast<std::uint16_t>(sizeof(nlattr) + value.size()), type}) +
      value;
  bytes.resize((bytes.size() + 3) / 4 * 4);
  return bytes;
}

std::string netlink_message(int type, int flags, const std::string& body) {
  nlmsghdr head{};
  head.nlmsg_len = static_cast<std::uint32_t>(sizeof head + body.size());
  head.nlmsg_type = static_cast<std::uint16_t>(type);
  head.nlmsg_flags = static_cast<std::uint16_t>(NLM_F_REQUEST | flags);
  return netlink_bytes(head) + body;
}

// With an explicit destination, the kernel checks the capabilities of the sender, and not also
// those of the socket's creator.
int send_netlink(int socket, const std::string& messages) {
  sockaddr_nl kernel{};
  kernel.nl_family = AF_NETLINK;
  struct {
    nlmsghdr head;
    nlmsgerr body;
  } response{};
  if (::sendto(socket, messages.data(), messages.size(), 0, reinterpret_cast<sockaddr*>(&kernel),
               sizeof kernel) < 0 ||
      ::recv(socket, &response, sizeof response, 0) < 0) {
    return errno;
  }
  return -response.body.error;
}
