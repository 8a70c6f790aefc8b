#include "master/parts/task_batcher.hpp"

#include <iterator>
#include <utility>
#include <variant>

#include "master/state/command_codec.hpp"

namespace cluster::master {
namespace {

// The ids and fixed fields of an encoded end are smaller than this.
constexpr std::size_t end_fields_size = 2048;

std::size_t size_of_end(const EndTask& end) {
  return end_fields_size + end.status.reason.size() + end.status.message.size() +
         end.status.data.size() + end.steps.size() * sizeof(TaskDetails::Step);
}

template <class Item>
std::vector<Item> take_second_half(std::vector<Item>& items) {
  const auto middle = items.begin() + std::ssize(items) / 2;
  std::vector<Item> half(std::make_move_iterator(middle), std::make_move_iterator(items.end()));
  items.erase(middle, items.end());
  return half;
}

Result<void> result_of_task(const TaskKey& key, const Result<void>& of_entry,
                            const Proposals::RefusedTasks& refused) {
  if (refused.empty()) return of_entry;
  const auto why = refused.find(key);
  return why == refused.end() ? Result<void>() : Result<void>(Errc::failed, why->second);
}

}  // namespace

bool TaskBatcher::take(ClusterCommand& command, Proposals::Done& done) {
  auto* launch = std::get_if<LaunchTask>(&command);
  if (launch != nullptr && take_launch(launch->task, done)) return true;
  auto* end = std::get_if<EndTask>(&command);
  if (end != nullptr && !done && admit_end(end->key, size_of_end(*end))) {
    ends_.ends.push_back(std::move(*end));
    return true;
  }
  auto* known = std::get_if<AcknowledgeTask>(&command);
  if (known != nullptr && !done && admit_end(known->key, end_fields_size)) {
    ends_.acknowledged.push_back(std::move(known->key));
    return true;
  }
  flush();  // The command must not overtake the batch.
  return false;
}

bool TaskBatcher::take_launch(TaskRecord& task, Proposals::Done& done) {
  // The rest of a record repeats parts of its spec, so such a launch always fits an entry alone.
  if (!task.job || task.spec.size() > entry_size_max_ / 4) return false;
  if (ends_count() > 0 || launches_.size() == batched_tasks_max ||
      size_ + task.spec.size() > batched_specs_size_max) {
    flush();
  }
  size_ += task.spec.size();
  launches_.push_back(std::move(task));
  callbacks_.push_back(std::move(done));
  return true;
}

bool TaskBatcher::admit_end(const TaskKey& key, std::size_t size) {
  if (key.framework != jobs_framework() || size > entry_size_max_) return false;
  if (!launches_.empty() || ends_count() == batched_tasks_max || size_ + size > entry_size_max_)
    flush();
  size_ += size;
  return true;
}

void TaskBatcher::flush() {
  size_ = 0;
  if (const std::size_t count = ends_count(); count > 0)
    proposals_.add_batch(encode(std::exchange(ends_, {})), count, {});
  if (!launches_.empty())
    propose_launches(std::exchange(launches_, {}), std::exchange(callbacks_, {}));
}

// Only the encoding shows how much the specs have in common, so a batch may have to be split.
void TaskBatcher::propose_launches(std::vector<TaskRecord> records,
                                   std::vector<Proposals::Done> callbacks) {
  ClusterCommand command = LaunchTasks{std::move(records)};
  Bytes entry = encode(command);
  std::vector<TaskRecord>& tasks = std::get<LaunchTasks>(command).tasks;
  if (entry.size() > entry_size_max_ && tasks.size() > 1) {
    auto later_tasks = take_second_half(tasks);
    auto later_callbacks = take_second_half(callbacks);
    propose_launches(std::move(tasks), std::move(callbacks));
    return propose_launches(std::move(later_tasks), std::move(later_callbacks));
  }
  std::vector<TaskKey> keys;
  keys.reserve(tasks.size());
  for (TaskRecord& task : tasks) keys.push_back(std::move(task.key));
  proposals_.add_batch(std::move(entry), tasks.size(),
                       [keys = std::move(keys), callbacks = std::move(callbacks)](
                           const Result<void>& result, const Proposals::RefusedTasks& refused) {
                         for (std::size_t i = 0; i < keys.size(); ++i) {
                           if (callbacks[i]) callbacks[i](result_of_task(keys[i], result, refused));
                         }
                       });
}

Proposals::RefusedTasks refused_tasks_of(const std::vector<ClusterEvent>& events) {
  Proposals::RefusedTasks refused;
  for (const ClusterEvent& event : events) {
    if (event.kind == ClusterEvent::Kind::refused && event.task.task)
      refused.emplace(event.task, event.message);
  }
  return refused;
}

}  // namespace cluster::master
