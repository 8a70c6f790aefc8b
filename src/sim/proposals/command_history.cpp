#include "sim/proposals/command_history.hpp"

namespace cluster::sim {

Bytes CommandHistory::apply(std::size_t count, const Entry& entry) {
  const std::string command(entry.data.view());
  Bytes result(std::to_string(count) + std::string(count % 16 == 0 ? 600 : count % 16, '.'));
  if (count < applied_.size()) {
    if (applied_[count] != entry) violated("replicas differ at " + to_field(entry.position));
    return result;
  }
  if (!applied_.empty() && entry.time < applied_.back().time) {
    violated("the time decreases at " + to_field(entry.position));
  }
  applied_.push_back(entry);
  if (!results_.emplace(command, result).second) violated(command + " was applied twice");
  if (refused_.contains(command)) violated(command + " was applied after it failed as not applied");
  return result;
}

std::size_t CommandHistory::count_after(const std::string& command) const {
  return std::stoul(std::string(results_.at(command).view())) + 1;
}

void CommandHistory::on_checkpoint(std::size_t count, const StateCheckpoint& checkpoint) {
  const Position end = checkpoint.applied_end;
  if ((count > 0 && applied_[count - 1].position >= end) ||
      (count < applied_.size() && applied_[count].position < end)) {
    violated("the checkpoint at " + to_field(end) + " does not match its state");
  }
}

void CommandHistory::on_result(const std::string& command, const Result<Bytes>& result) {
  if (result || result.error().code == Errc::result_lost) {
    if (!has(command)) return violated(command + " was reported as applied, and is not");
    if (result && *result != results_.at(command)) violated(command + " got a wrong result");
  } else if (result.error().outcome == Outcome::not_applied) {
    refused_.insert(command);
    if (has(command)) violated(command + " failed as not applied, and is applied");
  }
}

}  // namespace cluster::sim
