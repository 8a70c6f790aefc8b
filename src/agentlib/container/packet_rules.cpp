#include "agentlib/container/packet_rules.hpp"

#include <functional>
#include <set>
#include <vector>

#include "agentlib/container/run_tool.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* save_program = "/usr/sbin/iptables-save";
constexpr const char* restore_program = "/usr/sbin/iptables-restore";
constexpr int removals_max = 10;

constexpr std::string_view shared_chains = "CNI-HOSTPORT-";

// Changes the table as a whole or not at all. Another program may change it between listing and
// removing, so this tries again.
void remove_from_table(const std::function<std::string(std::string_view saved)>& find_removal) {
  for (int attempt = 0; attempt < removals_max; ++attempt) {
    std::string saved;
    std::string ignored;
    if (!run_tool({.program = save_program, .arguments = {"-t", "nat"}}, saved)) return;
    const std::string removal = find_removal(saved);
    if (removal.empty() ||
        run_tool(
            {.program = restore_program, .arguments = {"--noflush", "--wait=5"}, .input = removal},
            ignored)) {
      return;
    }
  }
}

std::string_view word_after(std::string_view line, std::string_view before) {
  const std::size_t at = line.find(before);
  if (at == line.npos) return {};
  const std::string_view rest = line.substr(at + before.size());
  return rest.substr(0, rest.find(' '));
}

bool is_own_chain(std::string_view chain) {
  return chain.starts_with("CNI-") && !chain.starts_with(shared_chains);
}

// `rules` are lines of iptables-save.
std::string removal_of(const std::vector<std::string_view>& rules,
                       const std::set<std::string_view>& chains) {
  std::string removal;
  for (const std::string_view rule : rules) removal += "-D" + std::string(rule.substr(2)) + "\n";
  for (const char* command : {"-F ", "-X "}) {
    for (const std::string_view chain : chains) removal += command + std::string(chain) + "\n";
  }
  return removal.empty() ? removal : "*nat\n" + removal + "COMMIT\n";
}

}  // namespace

std::string chain_digest(const std::string& network, const std::string& id) {
  std::string digest;
  if (!run_tool({.program = "/usr/bin/sha512sum", .input = network + id}, digest)) return {};
  return digest.substr(0, digest.find(' '));
}

std::string removal_of_rules(std::string_view saved, const std::string& id,
                             const std::string& digest) {
  const std::string mark = "id: \\\"" + id + "\\\"";  // In the rules' comments.
  std::vector<std::string_view> rules;
  std::set<std::string_view> chains;
  for (const std::string_view line : split(saved, "\n")) {
    // A plugin that was killed may have left a chain without rules.
    if (const std::string_view chain = word_after(line, ":CNI-"); chain.size() > 10) {
      const std::string_view name = chain.starts_with("DN-") ? chain.substr(3) : chain;
      if (digest.starts_with(name)) chains.insert(line.substr(1, 4 + chain.size()));
    }
    if (!line.starts_with("-A ") || line.find(mark) == line.npos) continue;
    for (const std::string_view chain : {word_after(line, "-A "), word_after(line, " -j ")}) {
      if (is_own_chain(chain)) chains.insert(chain);
    }
    if (!is_own_chain(word_after(line, "-A "))) rules.push_back(line);
  }
  return removal_of(rules, chains);
}

std::string removal_of_port_chains(std::string_view saved) {
  std::vector<std::string_view> rules;
  std::set<std::string_view> chains;
  for (const std::string_view line : split(saved, "\n")) {
    const std::string_view chain = word_after(line, "-A ");
    if (chain == "CNI-HOSTPORT-DNAT") return {};  // A network has mapped ports.
    if (line.starts_with(":" + std::string(shared_chains))) chains.insert(word_after(line, ":"));
    if (!chain.empty() && !chain.starts_with(shared_chains) &&
        word_after(line, " -j ").starts_with(shared_chains)) {
      rules.push_back(line);
    }
  }
  return removal_of(rules, chains);
}

void remove_packet_rules(const std::string& network, const std::string& id) {
  const std::string digest = chain_digest(network, id);
  remove_from_table([&](std::string_view saved) { return removal_of_rules(saved, id, digest); });
}

void remove_port_chains() { remove_from_table(removal_of_port_chains); }

}  // namespace cluster::agentlib
