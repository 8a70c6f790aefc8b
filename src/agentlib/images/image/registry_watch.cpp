#include "agentlib/images/image/registry_watch.hpp"

#include <utility>

#include "base/files/worker.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration silence_check_interval = std::chrono::milliseconds(100);
constexpr Duration silence_notice_interval = std::chrono::seconds(5);
constexpr Duration registry_problem_age_max = std::chrono::minutes(5);
constexpr std::size_t registry_problems_max = 3;
constexpr const char* silent_registry = "does not answer, so pulls of images wait";

std::string silence_text(const std::string& host, Duration silence) {
  return "the registry " + host + " has not answered for " + to_text(silence);
}

}  // namespace

std::list<RegistryWatch::Entry>::iterator RegistryWatch::begin(const RegistryWait& wait,
                                                               const std::stop_source& stop) {
  const std::lock_guard lock(mutex_);
  if (!thread_.joinable()) {
    thread_ = start_worker([this](const std::stop_token& token) { watch(token); });
  }
  if (is_idle_) changed_.notify_one();
  return entries_.insert(entries_.end(), {.wait = &wait, .stop = stop, .since = Clock::now()});
}

bool RegistryWatch::end(std::list<Entry>::iterator entry) {
  const std::lock_guard lock(mutex_);
  const bool has_expired = entry->has_expired;
  entries_.erase(entry);
  return has_expired;
}

Error RegistryWatch::timeout_of(const RegistryWait& wait) {
  return {Errc::unreachable, silence_text(wait.host, wait.silence_max)};
}

void RegistryWatch::watch(const std::stop_token& stop) {
  for (std::unique_lock lock(mutex_); !stop.stop_requested();) {
    is_idle_ = true;
    changed_.wait(lock, stop, [this] { return !entries_.empty(); });
    is_idle_ = false;
    changed_.wait_for(lock, stop, silence_check_interval, [] { return false; });
    const auto now = Clock::now();
    for (Entry& entry : entries_) {
      const RegistryWait& wait = *entry.wait;
      const Duration next_notice = silence_notice_interval * (entry.notices + 1);
      if (now - entry.since >= wait.silence_max) {
        entry.has_expired = true;
        entry.stop.request_stop();
        problems_[wait.host] = {.text = silent_registry, .at = now};
      } else if (now - entry.since >= next_notice) {
        ++entry.notices;
        problems_[wait.host] = {.text = silent_registry, .at = now};
        if (wait.on_silence) wait.on_silence(silence_text(wait.host, next_notice));
      }
    }
    std::erase_if(problems_,
                  [&](const auto& one) { return now - one.second.at > registry_problem_age_max; });
  }
}

void RegistryWatch::note(const std::string& host, std::string problem) {
  const std::lock_guard lock(mutex_);
  problems_.erase(host);
  if (!problem.empty()) problems_[host] = {.text = std::move(problem), .at = Clock::now()};
}

std::vector<std::string> RegistryWatch::problems() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> all;
  for (const auto& [host, problem] : problems_) {
    if (Clock::now() - problem.at > registry_problem_age_max) continue;
    all.push_back("the registry " + host + " " + problem.text);
    if (all.size() == registry_problems_max) break;
  }
  return all;
}

}  // namespace cluster::agentlib
