#include "agentlib/network/proxy/packet_filter.hpp"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <optional>
#include <string_view>

#include "base/files/owned_file.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::proxy {
namespace {

constexpr const char* commands_name = "rules.nft";
constexpr std::size_t message_head = NLMSG_HDRLEN + NLMSG_ALIGN(sizeof(nfgenmsg));

constexpr std::uint16_t type_of(int message) {
  return static_cast<std::uint16_t>(NFNL_SUBSYS_NFTABLES << 8 | message);
}

// Returns the attributes of the kernel's answer; none: it refuses the question.
std::optional<std::string> ask_kernel(int question, int answer, std::string_view table,
                                      char family = NFPROTO_IPV4) {
  const agentlib::OwnedFile socket(
      ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER));
  const timeval timeout{.tv_sec = 1, .tv_usec = 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);

  alignas(nlmsghdr) char message[4096] = {};
  std::size_t size = message_head;
  if (!table.empty()) {
    const std::size_t length = std::min<std::size_t>(table.size(), NFT_NAME_MAXLEN - 1);
    nlattr name{};
    name.nla_len = static_cast<std::uint16_t>(NLA_HDRLEN + length + 1);
    name.nla_type = NFTA_TABLE_NAME;
    std::memcpy(message + size, &name, sizeof name);
    std::memcpy(message + size + NLA_HDRLEN, table.data(), length);
    size += NLA_ALIGN(name.nla_len);
  }
  nlmsghdr head{};
  head.nlmsg_len = static_cast<std::uint32_t>(size);
  head.nlmsg_type = type_of(question);
  head.nlmsg_flags = NLM_F_REQUEST;
  std::memcpy(message, &head, sizeof head);
  message[NLMSG_HDRLEN] = family;  // The first member of nfgenmsg.
  if (::send(socket.get(), message, size, 0) != static_cast<ssize_t>(size)) return {};

  const ssize_t count = ::recv(socket.get(), message, sizeof message, 0);
  if (count < static_cast<ssize_t>(message_head)) return {};
  std::memcpy(&head, message, sizeof head);
  if (head.nlmsg_type != type_of(answer)) return {};
  return std::string(message + message_head, static_cast<std::size_t>(count) - message_head);
}

}  // namespace

std::uint32_t packet_rules_version() {
  const auto legacy = agentlib::read_file("/proc/net/ip_tables_names");
  if (legacy && !legacy->empty()) return 0;
  const auto answer = ask_kernel(NFT_MSG_GETGEN, NFT_MSG_NEWGEN, {});
  // The first attribute is the number.
  std::uint32_t number = 0;
  if (!answer || answer->size() < NLA_HDRLEN + sizeof number) return 0;
  std::memcpy(&number, answer->data() + NLA_HDRLEN, sizeof number);
  return ntohl(number);
}

bool has_packet_table(const std::string& name) {
  return ask_kernel(NFT_MSG_GETTABLE, NFT_MSG_NEWTABLE, name).has_value();
}

bool has_inet_table(const std::string& name) {
  return ask_kernel(NFT_MSG_GETTABLE, NFT_MSG_NEWTABLE, name, NFPROTO_INET).has_value();
}

Result<void> change_packet_rules(const std::string& directory, const std::string& commands,
                                 std::vector<std::string> wrapper) {
  const std::string program = agentlib::find_program("nft");
  if (program.empty()) return Error{Errc::unsupported, "nft is not installed (package nftables)"};
  std::string path = directory + "/" + commands_name;
  agentlib::OwnedFile memory;
  if (const int error = agentlib::write_file(directory, commands_name, commands, {})) {
    // The rules must follow the cluster's tasks on a full disk too.
    memory = agentlib::OwnedFile(::memfd_create("rules", MFD_CLOEXEC));
    if (!memory || agentlib::write_all(memory.get(), commands) != 0 ||
        ::lseek(memory.get(), 0, SEEK_SET) != 0) {
      return Error{Errc::storage, "cannot write " + path + ": " + std::strerror(error)};
    }
    path = "/proc/self/fd/0";
  }
  wrapper.insert(wrapper.end(), {program, "-f", path});
  auto started =
      agentlib::Subprocess::start({.arguments = std::move(wrapper), .input = memory.get()});
  return started ? (*started)->finish() : std::move(started).error();
}

}  // namespace cluster::proxy
