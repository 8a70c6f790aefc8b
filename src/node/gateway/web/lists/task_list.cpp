#include "node/gateway/web/lists/task_list.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/task/array_numbers.hpp"
#include "base/task/task_settings_fields.hpp"

namespace cluster::gateway {
namespace {

FieldValue text_or_none(const std::string& text) {
  return text.empty() ? FieldValue() : FieldValue(std::string_view(text));
}

FieldValue number_of(const std::optional<JobRef>& job, std::uint32_t JobRef::*field) {
  return job ? FieldValue(static_cast<double>((*job).*field)) : FieldValue();
}

FieldValue time_value(WallTime at) {
  if (at == WallTime{}) return {};
  return static_cast<double>(at.time_since_epoch().count());
}

std::vector<std::string> wanted_task_values(const Selection& wanted, std::string_view column) {
  for (const Selection::Filter& filter : wanted.filters) {
    if (TaskList::columns()[filter.column] == column) return filter.values;
  }
  return {};
}

bool selects_only_ended_tasks(const Selection& wanted) {
  const std::vector<std::string> states = wanted_task_values(wanted, "state");
  return !states.empty() && std::ranges::all_of(states, [](std::string_view state) {
    using enum TaskState;
    return std::ranges::any_of(std::array{finished, failed, killed, lost, error, dropped},
                               [&](TaskState end) { return state == to_string(end); });
  });
}

}  // namespace

std::vector<std::string> selected_jobs(const Selection& wanted) {
  const std::vector<std::string> given = wanted_task_values(wanted, "job");
  const std::set<std::string> jobs(given.begin(), given.end());
  if (jobs.contains("")) return {};
  return {jobs.begin(), jobs.end()};
}

std::string_view state_of(const operators::KnownTask& task) {
  return task.record == nullptr ? "waiting" : to_string(task.state());
}

TaskList::TaskList(const operators::View& view, const registry::CallerRights& rights,
                   const Selection& wanted)
    : view_(view, rights) {
  const std::size_t size_max =
      wanted.takes_first_rows() ? wanted.offset + wanted.limit : view_.size();
  if (!view_.sees_all()) {
    view_.each({}, [&](const Task& task) {
      ++total_;
      if (task.record == nullptr) ++waiting_;
      if (tasks_.size() < size_max) tasks_.push_back(task);
      return true;
    });
    return;
  }
  total_ = view_.size();
  waiting_ = view.waiting.size();
  const auto add = [&](const Task& task) {
    if (tasks_.size() < size_max) tasks_.push_back(task);
    return tasks_.size() < size_max;
  };
  const std::vector<std::string> jobs = selected_jobs(wanted);
  if (jobs.empty()) {
    view_.each({.running = !selects_only_ended_tasks(wanted)}, add);
    return;
  }
  view_.each({.launched = false, .history_max = 0}, add);
  for (const std::string& job : jobs)
    view_.each({.job = JobId(job), .waiting = false, .history_max = 0}, add);
  view_.each({.waiting = false, .launched = false}, add);
}

bool TaskList::Search::is_in_agent(const Task& task) {
  if (task.record == nullptr) return false;
  const std::string& id = task.record->agent.value();
  const auto [known, is_new] = agents_.try_emplace(&id, false);
  if (is_new) {
    const AgentRecord* agent = list_.view_.agent_of(task);
    known->second =
        contains_text(id, wanted_) || (agent != nullptr && contains_text(agent->hostname, wanted_));
  }
  return known->second;
}

// Tasks are sorted by framework.
bool TaskList::Search::is_in_framework(const Task& task) {
  if (task.framework == nullptr) return contains_text(task.key().framework.value(), wanted_);
  if (task.framework != framework_) {
    framework_ = task.framework;
    is_in_framework_ =
        contains_text(framework_->id.value(), wanted_) || contains_text(framework_->role, wanted_);
  }
  return is_in_framework_;
}

bool TaskList::Search::is_in_job(const Task& task) {
  const auto& job = task.job();
  if (!job) return false;
  const std::string& id = job->job.value();
  if (&id != job_ || job->stage != stage_) {
    job_ = &id;
    stage_ = job->stage;
    is_in_job_ = contains_text(id, wanted_) || contains_text(list_.view_.role_of(task), wanted_);
  }
  return is_in_job_;
}

bool TaskList::Search::is_in_state(const Task& task) {
  const std::string_view state = state_of(task);
  if (state.data() != state_) {
    state_ = state.data();
    is_in_state_ = contains_text(state, wanted_);
  }
  return is_in_state_;
}

bool TaskList::Search::operator()(std::size_t task) {
  const Task& one = list_.tasks_[task];
  const std::string& why = one.waiting != nullptr ? one.waiting->why : one.status->message;
  return is_in_framework(one) || is_in_job(one) || is_in_state(one) ||
         contains_text(one.key().task.value(), wanted_) || contains_text(one.name(), wanted_) ||
         contains_text(one.status->reason, wanted_) || contains_text(why, wanted_) ||
         is_in_agent(one) || contains_text(list_.view_.input_of(one), wanted_);
}

// The columns are those of `operators::list_of`.
const std::vector<TaskList::Field>& TaskList::fields() {
  using List = const TaskList&;
  using One = const Task&;
  static const std::vector<Field> all = {
      {"id", [](List, One task) -> FieldValue { return text_or_none(task.key().task.value()); }},
      {"framework",
       [](List, One task) -> FieldValue { return text_or_none(task.key().framework.value()); }},
      {"name", [](List, One task) -> FieldValue { return text_or_none(task.name()); }},
      {"state", [](List, One task) -> FieldValue { return state_of(task); }},
      {"role",
       [](List list, One task) -> FieldValue { return text_or_none(list.view_.role_of(task)); }},
      {"class",
       [](List list, One task) -> FieldValue {
         const StageSpec* stage = list.view_.stage_of(task);
         const bool has_class =
             stage != nullptr && stage->settings.task_class != TaskClass::standard;
         return has_class ? FieldValue(word_of(stage->settings.task_class)) : FieldValue();
       }},
      {"priority",
       [](List list, One task) -> FieldValue {
         const StageSpec* stage = list.view_.stage_of(task);
         return stage == nullptr ? 0.0 : static_cast<double>(stage->settings.priority);
       }},
      {"exit",
       [](List, One task) -> FieldValue {
         const auto& exit = task.status->exit;
         if (!exit) return {};
         return static_cast<double>(exit->signal != 0 ? 128 + exit->signal : exit->code);
       }},
      {"job",
       [](List, One task) -> FieldValue {
         const auto& job = task.job();
         return job ? text_or_none(job->job.value()) : FieldValue();
       }},
      {"stage", [](List, One task) -> FieldValue { return number_of(task.job(), &JobRef::stage); }},
      {"index", [](List, One task) -> FieldValue { return number_of(task.job(), &JobRef::index); }},
      {"attempt",
       [](List, One task) -> FieldValue { return number_of(task.job(), &JobRef::attempt); }},
      {"agent",
       [](List, One task) -> FieldValue {
         return task.record == nullptr ? FieldValue() : text_or_none(task.record->agent.value());
       }},
      {"hostname",
       [](List list, One task) -> FieldValue {
         const AgentRecord* agent = list.view_.agent_of(task);
         return agent == nullptr ? FieldValue() : text_or_none(agent->hostname);
       }},
      {"agent_endpoint", nullptr},
      {"resources", nullptr},
      {"launched",
       [](List, One task) -> FieldValue {
         return task.record == nullptr ? FieldValue() : time_value(task.record->launched_at);
       }},
      {"updated", [](List, One task) -> FieldValue { return time_value(task.status->at); }},
      {"reason", [](List, One task) -> FieldValue { return text_or_none(task.status->reason); }},
      {"input",
       [](List list, One task) -> FieldValue {
         const StageSpec* stage = list.view_.stage_of(task);
         if (stage == nullptr) return {};
         const TaskSettings& settings = stage->settings;
         const std::uint32_t index = task.job()->index;
         if (!settings.array.empty())
           return static_cast<double>(array_number(settings.array, index));
         if (!settings.inputs.empty() && !list.view_.may_exec(*task.job())) return hidden_value;
         return index < settings.inputs.size() ? text_or_none(settings.inputs[index])
                                               : FieldValue();
       }},
      {"why",
       [](List, One task) -> FieldValue {
         return text_or_none(task.waiting != nullptr ? task.waiting->why : task.status->message);
       }},
      {"healthy", nullptr},
      {"ready", nullptr},
      {"detail", nullptr}};
  return all;
}

const std::vector<std::string_view>& TaskList::columns() {
  static const std::vector<std::string_view> names = [] {
    std::vector<std::string_view> all;
    for (const Field& field : fields()) all.push_back(field.column);
    return all;
  }();
  return names;
}

bool TaskList::is_readable(std::size_t column) { return fields()[column].read != nullptr; }

FieldValue TaskList::read(std::size_t task, std::size_t column) const {
  const Read reader = fields()[column].read;
  return reader == nullptr ? FieldValue() : reader(*this, tasks_[task]);
}

}  // namespace cluster::gateway
