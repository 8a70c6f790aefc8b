// The job scheduler's knowledge of each instance of a stage.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::jobs {

struct Instance {
  enum class State : std::uint8_t {
    idle,       // The job is being stopped, or the instance has failed for good or is not wanted.
    ready,      // To be launched as soon as its stage may start and an agent has room.
    resting,    // To be launched again after a pause.
    launching,  // Has a place, but is not in the registry yet.
    launched,
    succeeded,
  };

  State state = State::idle;
  Time since{};  // Ready: since when. Resting and launching: until when.
  // Launching and launched: the current attempt. Otherwise the last one.
  std::uint32_t attempt = 0;
  std::uint32_t losses = 0;          // The value in the registry at the last update.
  std::uint32_t quick_failures = 0;  // In a row.
  std::uint32_t quick_losses = 0;    // In a row.
  std::uint32_t refusals = 0;        // Launches in a row that never took place.
  std::string refusal;               // The reason for the last of them.
  bool is_wanted = true;             // False: it is being stopped, or stays stopped.
  Time kill_at{};                    // When to kill its task, if it is not wanted.
  // Set while launching, and while launched if the stage `knows_agents`.
  AgentId agent;
  TaskId task;  // Set while launching.
  // Where its last run failed quickly: another agent may have what it lacks there, such as a port.
  AgentId avoided;
  AgentId with_files;  // For `keep_files`: where its last run has left them.
};

// Needs no memory for long rows of instances that nobody has asked for. An array may have a million
// instances, and most of them have not begun or have succeeded.
class InstanceList {
 public:
  std::size_t size() const { return size_; }
  void resize(std::size_t size) {
    size_ = size;
    chunks_.resize((size + chunk_size - 1) / chunk_size);
    if (!chunks_.empty() && !chunks_.front().empty()) allocate(chunks_.front());
  }

  const Instance& operator[](std::size_t index) const {
    static const Instance idle{};
    const auto& chunk = chunks_[index / chunk_size];
    return index % chunk_size < chunk.size() ? chunk[index % chunk_size] : idle;
  }
  Instance& at(std::size_t index) {
    auto& chunk = chunks_[index / chunk_size];
    if (chunk.empty()) allocate(chunk);
    return chunk[index % chunk_size];
  }

  // Calls `use(index)` for each instance that somebody has asked for, and perhaps for others.
  template <class Use>
  void for_each_used(Use use) const {
    for (std::size_t i = 0; i < chunks_.size(); ++i) {
      for (std::size_t at = i * chunk_size;
           !chunks_[i].empty() && at < std::min(size_, (i + 1) * chunk_size); ++at) {
        use(static_cast<std::uint32_t>(at));
      }
    }
  }

  // Forgets this instance and its neighbours if all of them have succeeded.
  void forget_succeeded(std::size_t index) {
    auto& chunk = chunks_[index / chunk_size];
    const bool is_over =
        chunk.size() == chunk_size && std::ranges::all_of(chunk, [](const Instance& one) {
          return one.state == Instance::State::succeeded;
        });
    if (is_over) chunk = Chunk();
  }

 private:
  static constexpr std::size_t chunk_size = 64;
  using Chunk = std::vector<Instance>;  // Empty: nobody has asked for one of them.

  // Most stages have only a few instances.
  void allocate(Chunk& chunk) const { chunk.resize(std::clamp(size_, chunk.size(), chunk_size)); }

  std::size_t size_ = 0;
  std::vector<Chunk> chunks_;
};

}  // namespace cluster::jobs
