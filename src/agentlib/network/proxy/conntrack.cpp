#include "agentlib/network/proxy/conntrack.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/network/proxy/ipv4.hpp"
#include "agentlib/network/proxy/network/filter_rules.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::proxy {
namespace {

constexpr std::size_t flow_header_size = sizeof(nlmsghdr) + sizeof(nfgenmsg);

// Missing bytes are zero.
template <class T>
T from_netlink(std::string_view bytes) {
  T value{};
  if (!bytes.empty()) std::memcpy(&value, bytes.data(), std::min(sizeof value, bytes.size()));
  return value;
}

template <class T>
std::string to_netlink(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

void skip_aligned(std::string_view& bytes, std::size_t size) {
  bytes.remove_prefix(std::min((size + 3) / 4 * 4, bytes.size()));
}

std::string_view find_attribute(std::string_view attributes, int type) {
  for (;;) {
    const auto head = from_netlink<nlattr>(attributes);
    if (head.nla_len < sizeof head || head.nla_len > attributes.size()) return {};
    if ((head.nla_type & NLA_TYPE_MASK) == type) {
      return attributes.substr(sizeof head, head.nla_len - sizeof head);
    }
    skip_aligned(attributes, head.nla_len);
  }
}

// The value's size must be a multiple of four.
std::string make_attribute(int type, std::string_view value) {
  return to_netlink(nlattr{static_cast<std::uint16_t>(sizeof(nlattr) + value.size()),
                           static_cast<std::uint16_t>(type)})
      .append(value);
}

std::uint32_t number_attribute(std::string_view attributes, int type) {
  return ntohl(from_netlink<std::uint32_t>(find_attribute(attributes, type)));
}

Target end_of_tuple(std::string_view tuple, int address, int port) {
  const std::string_view number = find_attribute(find_attribute(tuple, CTA_TUPLE_PROTO), port);
  return {.address = ipv4_text(number_attribute(find_attribute(tuple, CTA_TUPLE_IP), address)),
          .port = ntohs(from_netlink<std::uint16_t>(number))};
}

std::optional<Flow> read_flow(std::string_view entry) {
  const std::string_view original = find_attribute(entry, CTA_TUPLE_ORIG);
  const auto protocol = from_netlink<std::uint8_t>(
      find_attribute(find_attribute(original, CTA_TUPLE_PROTO), CTA_PROTO_NUM));
  if (protocol != IPPROTO_TCP && protocol != IPPROTO_UDP) return {};
  constexpr unsigned bits = sizeof(long) * CHAR_BIT;
  const auto labels =
      from_netlink<std::array<unsigned long, 128 / bits>>(find_attribute(entry, CTA_LABELS));
  return Flow{.id = number_attribute(entry, CTA_ID),
              .is_udp = protocol == IPPROTO_UDP,
              .destination = end_of_tuple(original, CTA_IP_V4_DST, CTA_PROTO_DST_PORT),
              .backend = end_of_tuple(find_attribute(entry, CTA_TUPLE_REPLY), CTA_IP_V4_SRC,
                                      CTA_PROTO_SRC_PORT),
              .is_answered = (number_attribute(entry, CTA_STATUS) & IPS_SEEN_REPLY) != 0,
              .is_published = (labels[published_label / bits] >> published_label % bits & 1) != 0};
}

void send_to_conntrack(int socket, int type, int flags, const std::string& attributes) {
  nlmsghdr head{};
  head.nlmsg_len = static_cast<std::uint32_t>(flow_header_size + attributes.size());
  head.nlmsg_type = static_cast<std::uint16_t>(NFNL_SUBSYS_CTNETLINK << 8 | type);
  head.nlmsg_flags = static_cast<std::uint16_t>(NLM_F_REQUEST | flags);
  const std::string message =
      to_netlink(head) + to_netlink(nfgenmsg{AF_INET, NFNETLINK_V0, 0}) + attributes;
  ::send(socket, message.data(), message.size(), 0);
}

void read_dump(int socket, const std::function<void(std::string_view entry)>& use) {
  std::vector<char> buffer(1 << 16);
  for (ssize_t size = 0; (size = ::recv(socket, buffer.data(), buffer.size(), 0)) > 0;) {
    for (std::string_view rest(buffer.data(), static_cast<std::size_t>(size)); !rest.empty();) {
      const auto head = from_netlink<nlmsghdr>(rest);
      if (head.nlmsg_type < NLMSG_MIN_TYPE) return;  // The dump has ended or failed.
      if (head.nlmsg_len < flow_header_size || head.nlmsg_len > rest.size()) return;
      use(rest.substr(flow_header_size, head.nlmsg_len - flow_header_size));
      skip_aligned(rest, head.nlmsg_len);
    }
  }
}

}  // namespace

void sweep_flows(FlowSelection selection, const std::function<bool(const Flow&)>& is_stale,
                 int netfilter) {
  const agentlib::OwnedFile socket(
      netfilter >= 0 ? ::fcntl(netfilter, F_DUPFD_CLOEXEC, 0)
                     : ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER));
  if (!socket) return;
  // A socket that is used again may hold errors of the previous sweep.
  for (char byte = 0; ::recv(socket.get(), &byte, 1, MSG_DONTWAIT) >= 0 || errno == ENOBUFS;) {
  }
  const timeval timeout{.tv_sec = 1, .tv_usec = 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  std::string filter;
  if (selection == FlowSelection::unanswered) {
    filter = make_attribute(CTA_STATUS, to_netlink(htonl(IPS_DST_NAT))) +
             make_attribute(CTA_STATUS_MASK, to_netlink(htonl(IPS_DST_NAT | IPS_SEEN_REPLY)));
  }
  send_to_conntrack(socket.get(), IPCTNL_MSG_CT_GET, NLM_F_DUMP, filter);
  std::vector<std::string> stale;
  read_dump(socket.get(), [&](std::string_view entry) {
    const auto flow = read_flow(entry);
    if (!flow || !is_stale(*flow)) return;
    // The id protects a newer flow with the same addresses.
    stale.push_back(
        make_attribute(CTA_TUPLE_ORIG | NLA_F_NESTED, find_attribute(entry, CTA_TUPLE_ORIG)) +
        make_attribute(CTA_ID, find_attribute(entry, CTA_ID)));
  });
  for (const std::string& key : stale)
    send_to_conntrack(socket.get(), IPCTNL_MSG_CT_DELETE, 0, key);
}

void keep_half_closed_flows() {
  constexpr const char* path = "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait";
  constexpr long seconds = 3600;
  const auto present = agentlib::read_file(path);
  if (!present || std::strtol(present->c_str(), nullptr, 10) >= seconds) return;
  const agentlib::OwnedFile file(::open(path, O_WRONLY | O_CLOEXEC));
  if (file) agentlib::write_all(file.get(), std::to_string(seconds));
}

}  // namespace cluster::proxy
