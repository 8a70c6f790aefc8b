#include "client/advice/remedies.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t losses_named_max = 5;

std::string option_words(const std::string& option, const std::string& value) {
  if (value.empty()) return {};
  return " --" + option + (value.starts_with('-') ? "=" : " ") + shell_word(value);
}

std::string option_words(const std::string& option, WallTime value) {
  return value == WallTime() ? "" : option_words(option, utc_text(value));
}

std::string flag_word(const std::string& flag, bool is_set) { return is_set ? " --" + flag : ""; }

std::string command_about(const std::string& verb, const std::string& name,
                          const std::string& options = {}) {
  if (name.starts_with('-')) return "cluster " + verb + options + " -- " + shell_word(name);
  return "cluster " + verb + " " + shell_word(name) + options;
}

// `replace-machine` and `volumes recover` share these options.
template <class Options>
std::string restore_words(const Options& options) {
  std::string words = flag_word("dry-run", options.dry_run);
  if (options.replicas != ReplicaRestore::ask)
    words += option_words("replicas", std::string(word_of(options.replicas)));
  words += flag_word("allow-older", options.allow_older) +
           option_words("not-before", options.not_before);
  for (const std::string& name : options.allow_empty_for)
    words += option_words("allow-empty-for", name);
  return words;
}

std::string recovery_words(const RecoverVolumeOptions& options) {
  return option_words("id", options.id) + flag_word("force", options.force) +
         restore_words(options);
}

std::string quorum_command(const std::string& directory, bool is_joined) {
  if (!is_joined) {
    return command_about("recover", directory.empty() ? "DIR" : directory,
                         " --force-new-cluster --dir NEW --listen HOST:PORT");
  }
  return directory.empty() ? "sudo cluster recover --in-place"
                           : command_about("recover --in-place", directory);
}

std::string text_of_loss(const DataLoss& loss, WallTime now) {
  if (loss.volume.empty())
    return "the changes that this master has not received, and the data on stopped agents that "
           "only those changes record";
  if (loss.after == WallTime())
    return "the data of " + loss.volume + (loss.agent.empty() ? "" : " on " + loss.agent);
  return fmt::format("the writes to {} since {} ({} ago)", loss.volume, utc_text(loss.after),
                     age_text(std::max<Duration>(now - loss.after, Duration())));
}

// The greatest losses come first, so the others are bounded by the last one that is named.
std::string text_of_losses(std::vector<DataLoss> losses, WallTime now) {
  if (losses.empty()) return {};
  std::ranges::stable_sort(losses, {}, &DataLoss::after);
  std::vector<std::string> parts;
  std::set<std::pair<std::string, std::string>> copies;
  for (const DataLoss& loss : losses) {
    if (!copies.emplace(loss.volume, loss.agent).second || parts.size() == losses_named_max)
      continue;
    const auto dated = std::ranges::find_if(losses, [&](const DataLoss& one) {
      return one.volume == loss.volume && one.agent == loss.agent && one.after != WallTime();
    });
    const bool is_doubtful = loss.after == WallTime() && dated != losses.end();
    parts.push_back(is_doubtful ? text_of_loss(*dated, now) + " and possibly earlier ones"
                                : text_of_loss(loss, now));
  }
  if (const std::size_t rest = copies.size() - parts.size(); rest > 0)
    parts.push_back("and at most as much of " + count_of(rest, "other volume"));
  return fmt::format(" This gives up {}.", fmt::join(parts, ", "));
}

}  // namespace

AdvisedStep advised(Remedy remedy, std::string before, std::string after) {
  return {std::move(remedy), std::move(before), std::move(after)};
}

AdvisedStep remark(std::string text) { return {.before = std::move(text)}; }

Finding finding_with(const Evidence& seen, FindingSeverity severity, std::string what,
                     AdvisedSteps steps) {
  Finding finding{.severity = severity, .what = std::move(what)};
  for (AdvisedStep& step : steps) {
    std::string& text = finding.todo.emplace_back(std::move(step.before));
    if (!step.remedy) continue;
    Remedy& remedy = finding.remedies.emplace_back(*std::move(step.remedy));
    remedy.command = command_of_remedy(remedy, seen.is_joined);
    if (!remedy.command.empty()) text += ": `" + remedy.command + "`";
    text += step.after.empty() ? "." : ". " + step.after;
    text += text_of_losses(remedy.losses, seen.now);
  }
  return finding;
}

std::string command_of_remedy(const Remedy& remedy, bool is_joined) {
  using enum RemedyKind;
  const std::string member = std::to_string(remedy.member.value());
  const std::string& name = remedy.name;
  const std::string& agent = remedy.agent;
  const std::string instance = option_words("instance", remedy.instance);
  switch (remedy.kind) {
    case repair:
    case wait:
    case free_space:
    case set_clocks:
    case raise_quota: break;
    case start_machine:
      if (!is_joined) break;
      return remedy.directory.empty() ? "sudo cluster join"
                                      : "cluster join" + option_words("dir", remedy.directory);
    case add_agent: return is_joined ? "cluster join-tokens create agent" : "";
    case add_master:
      return is_joined ? "cluster join-tokens create master" : "cluster members add HOST:PORT";
    case rename_machine: return "sudo cluster join" + option_words("hostname", name);
    case reset_agent:
      return fmt::format("mv -T --backup=numbered -- {0} {0}.damaged",
                         shell_word(remedy.directory));
    case reactivate_agent: return command_about("agents reactivate", agent);
    case evacuate_agent: return command_about("agents drain --move-volumes", agent, " --wait");
    case remove_agent: return command_about("agents gone", agent, " --allow-empty");
    case replace_machine:
      return command_about("replace-machine", remedy.member ? member : agent,
                           remedy.replacement ? restore_words(*remedy.replacement) : "");
    case move_member: return command_about("members move " + member, remedy.address);
    case set_addresses:
      return is_joined ? "sudo " + command_about("node set", "master-addresses=" + remedy.address)
                       : "";
    case remove_member: return command_about("members remove", member);
    case replace_member: return "cluster members replace --wait 60s " + member + " NEW";
    case recover_quorum: return quorum_command(remedy.directory, is_joined);
    case rotate_ca: return "cluster ca rotate";
    case back_up_masters: return "cluster backup-schedule set --wait PLACE";
    case schedule_backups: return command_about("projects set", name, " --backup-every 1h");
    case remove_backups:
      return command_about("volumes remove-backups", name, option_words("id", remedy.id));
    case recover_volume:
      return command_about("volumes recover", name,
                           remedy.recovery ? recovery_words(*remedy.recovery) : "");
    case cancel_restore: return command_about("volumes cancel-restore", name);
    case use_volume:
      return command_about("volumes use", name, option_words("on", agent) + instance);
    case empty_volume: return command_about("volumes use", name, " --empty" + instance);
    case assign_volume:
      return command_about("volumes assign", name, option_words("agent", agent) + " --role ROLE");
    case remove_volume: return command_about("volumes remove", name, option_words("agent", agent));
    case stop_service: return command_about("scale --force", name) + " 0";
  }
  return {};
}

}  // namespace cluster::calls
