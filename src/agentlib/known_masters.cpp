#include "agentlib/known_masters.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include "agentlib/process/run_files.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* known_masters_file = "known-masters";

std::string line_of_masters(std::vector<Endpoint> masters) {
  std::ranges::sort(masters);
  std::string line;
  for (const Endpoint& master : masters)
    line.append(line.empty() ? "" : ",").append(to_string(master));
  return line;
}

}  // namespace

KnownMasters::KnownMasters(std::string directory, std::vector<Endpoint> configured)
    : directory_(std::move(directory)), configured_(std::move(configured)) {
  std::istringstream lines(read_file(directory_ + "/" + known_masters_file).value_or(""));
  std::string options;
  std::string current;
  if (!(lines >> options >> current) || options != line_of_masters(configured_)) return;
  if (auto parsed = parse_endpoints(current)) current_ = *std::move(parsed);
}

std::vector<Endpoint> KnownMasters::all() const {
  std::vector<Endpoint> masters = current_;
  for (const Endpoint& master : configured_) {
    if (std::ranges::count(masters, master) == 0) masters.push_back(master);
  }
  return masters;
}

bool KnownMasters::update(const std::vector<Endpoint>& current) {
  if (current.empty() || std::ranges::is_permutation(current, current_)) return false;
  current_ = current;
  return true;
}

int KnownMasters::save() const {
  const std::string text = line_of_masters(configured_) + "\n" + line_of_masters(current_) + "\n";
  return write_file(directory_, known_masters_file, text, {.durable = true});
}

}  // namespace cluster::agentlib
