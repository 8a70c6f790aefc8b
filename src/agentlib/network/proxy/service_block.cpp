#include "agentlib/network/proxy/service_block.hpp"

#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/network/proxy/address_book.hpp"
#include "agentlib/network/proxy/kernel_plan.hpp"
#include "agentlib/network/proxy/packet_filter.hpp"
#include "agentlib/network/proxy/redirects.hpp"
#include "base/files/free_port.hpp"
#include "base/files/subprocess.hpp"

namespace cluster::proxy {
namespace {

constexpr unsigned block_bits = 20;  // 4,093 services.
constexpr std::uint16_t mark_port = 65000;
constexpr AddressBlock loopback_pool{.first = 127u << 24 | 64u << 16, .bits = 10};

// Runs `ip`, and returns whether it succeeded.
bool run_ip(std::vector<std::string> arguments, std::string& output) {
  return agentlib::run_tool(
      {.program = agentlib::find_program("ip"), .arguments = std::move(arguments)}, output);
}

// Makes every address of the block one of this machine. Those of 127.0.0.0/8 are already.
bool add_addresses(const AddressBlock& block) {
  std::string output;
  return block.is_loopback() ||
         run_ip({"-4", "route", "replace", "local", block.text(), "dev", "lo"}, output);
}

// True if the machine reaches addresses of the block somewhere else.
bool is_used_elsewhere(const AddressBlock& block) {
  std::string routes;
  return !run_ip({"-4", "route", "show", "root", block.text()}, routes) || !routes.empty();
}

int mark_error(const AddressBlock& block) {
  return why_not_free(ipv4_text(AddressBook::mark_of(block)), mark_port);
}

std::optional<AddressBlock> claim_in(const AddressBlock& pool, const std::string& directory) {
  const std::uint32_t count = 1u << (block_bits - pool.bits);
  const auto begin = static_cast<std::uint32_t>(std::hash<std::string>()(directory) % count);
  for (std::uint32_t i = 0; i < count; ++i) {
    const std::uint32_t index = (begin + i) % count;
    const AddressBlock block{.first = pool.first + (index << (32 - block_bits)),
                             .bits = block_bits};
    if (!add_addresses(block)) break;
    if (mark_error(block) == 0) return block;
  }
  return {};
}

}  // namespace

std::string block_mark(const AddressBlock& block) {
  return ipv4_text(AddressBook::mark_of(block)) + ":" + std::to_string(mark_port);
}

bool is_block_marked(const AddressBlock& block) { return mark_error(block) == EADDRINUSE; }

bool claim_block(const AddressBlock& block) {
  return add_addresses(block) && mark_error(block) == 0;
}

Result<AddressBlock> claim_new_block(const std::string& agent_directory,
                                     const std::optional<AddressBlock>& wanted) {
  if (wanted) {
    const std::string text = wanted->text();
    if (!wanted->is_loopback() && is_used_elsewhere(*wanted)) {
      return Error{Errc::address_in_use, "the machine reaches " + text +
                                             " somewhere else (`ip route show root " + text +
                                             "`); choose other --service-addresses"};
    }
    if (claim_block(*wanted)) return *wanted;
    return Error{Errc::address_in_use,
                 text + " is in use by another agent, or this one may not add it"};
  }
  if (::geteuid() == 0 && !is_used_elsewhere(shared_pool)) {
    if (const auto block = claim_in(shared_pool, agent_directory)) return *block;
  }
  if (const auto block = claim_in(loopback_pool, agent_directory)) return *block;
  return Error{Errc::address_in_use, "other agents use all blocks of addresses"};
}

void remove_packet_table(const std::string& directory, const std::string& table) {
  if (!has_packet_table(table)) return;
  static_cast<void>(change_packet_rules(directory, "delete table ip " + table + "\n"));
}

void release_block(const std::string& directory, const AddressBlock& block) {
  // While this agent was away, or before this directory was copied, another one may have taken the
  // block.
  if (is_block_marked(block)) return;
  if (::geteuid() == 0) {
    remove_packet_table(directory, KernelPlan::table_of(block));
    remove_redirects(block);
  }
  std::string output;
  if (!block.is_loopback()) {
    run_ip({"-4", "route", "delete", "local", block.text(), "dev", "lo"}, output);
  }
}

}  // namespace cluster::proxy
