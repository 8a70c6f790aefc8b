#include "client/history/log_merger.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/reasons/sentences.hpp"
#include "client/history/history_agents.hpp"
#include "client/tasks/log_agent.hpp"
#include "client/tasks/output_text.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr Duration search_poll_interval = std::chrono::milliseconds(400);
// Only an agent that has responded gets more time, for the large responses of a backlog.
constexpr Duration backlog_timeout = std::chrono::seconds(10);
constexpr std::uint32_t search_response_small = 128 << 10;
constexpr std::uint32_t search_response_large = 1 << 20;
constexpr std::size_t search_share_min = 4 << 10;
constexpr std::size_t search_window = 4 << 20;  // All outputs share it.

}  // namespace

LogMerger::LogMerger(LogSearchOptions options, std::optional<wire::JobSelector> jobs,
                     const wire::AgentRows& agents)
    : options_(std::move(options)), jobs_(std::move(jobs)) {
  for (const wire::AgentRow& row : agents.rows) {
    Agent& agent = agents_[row.record.id];
    agent.target = {row.record.id, row.record.endpoint};
    agent.hostname = row.record.hostname;
    agent.excuse = why_without_history(row);
    agent.needs_listing = jobs_ && row.record.state != AgentRecord::State::gone;
    if (agent.needs_listing && !agent.excuse.empty()) skip(agent, agent.excuse);
  }
}

void LogMerger::on_tasks(const LogTasks& tasks) {
  for (auto& [id, agent] : agents_) {
    if (!agent.is_busy) {
      std::erase_if(agent.outputs, [](const auto& entry) {
        return entry.second.is_done && !entry.second.is_known && entry.second.lines.empty();
      });
    }
    for (auto& [key, output] : agent.outputs) output.is_known = output.is_running = false;
  }
  is_final_ = tasks.is_final;
  for (const wire::TaskRow& row : tasks.rows) {
    const bool is_running = !is_terminal(row.status.state);
    if (row.agent.empty() || (!is_running && row.status.at < options_.since)) continue;
    is_final_ = is_final_ && !is_running;
    // A log that moves during the search is not read a second time.
    if (row.holder && !has_tasks_) holders_[row.key] = log_agent_of(row);
    const admin::AgentTarget place = holders_.contains(row.key)
                                         ? holders_.at(row.key)
                                         : admin::AgentTarget{row.agent, row.agent_endpoint};
    Agent& agent = agents_[place.id];
    agent.target = place;
    if (place.id == row.agent) agent.hostname = row.hostname;
    if (has_tasks_ && is_running) agent.excuse.clear();  // It may be back.
    if (!agent.excuse.empty()) skip(agent, agent.excuse);
    add(agent, {row.key.framework, row.key.task}, &row);
  }
  has_tasks_ = true;
  are_masters_lost_ = false;
}

void LogMerger::add(Agent& agent, const wire::LoggedTask& task, const wire::TaskRow* known) {
  has_found_tasks_ = true;
  const auto holder = holders_.find({task.framework, task.task});
  if (holder != holders_.end() && holder->second.id != agent.target.id) return;
  for (const bool standard_error : {false, true}) {
    if (!(standard_error ? options_.standard_error : options_.standard_output)) continue;
    const auto [entry, is_new] =
        agent.outputs.try_emplace({{task.framework, task.task}, standard_error});
    Output& output = entry->second;
    if (is_new) {
      const bool is_launched_later = known != nullptr && has_tasks_;
      output.cursor = {.source = task,
                       .standard_error = standard_error,
                       .seeks_tail = options_.tail && !is_launched_later};
    }
    // Tasks of other frameworks may write to the log of their executor.
    output.has_run = output.has_run || known == nullptr || (known->job && known->status.exit);
    if (known == nullptr) continue;
    if (is_terminal(known->status.state)) output.ended_at = known->status.at;
    output.is_known = true;
    output.is_running = output.is_running || !is_terminal(known->status.state);
  }
}

void LogMerger::on_masters_failed(const Error& error) {
  if (error.code == Errc::not_found) return on_tasks({.is_final = true});
  if (error.code == Errc::permission) {
    failure_ = error;
  } else if (!std::exchange(are_masters_lost_, true)) {
    batch_.warnings.push_back("the connection to the masters is lost (" + error.context +
                              "); reconnecting");
  }
}

void LogMerger::skip(Agent& agent, std::string problem) {
  if (std::exchange(agent.is_failing, true)) return;
  const std::string& id = agent.target.id.value();
  outage_ = Error{Errc::unreachable,
                  "no agent has responded; " + id + " (" + agent.hostname + "): " + problem};
  batch_.skipped.push_back({id, agent.hostname, std::move(problem)});
}

void LogMerger::on_response(const Request& request, const Result<wire::AdminBody>& response,
                            Time now) {
  Agent& agent = agents_.at(request.agent.id);
  CLUSTER_CHECK(agent.is_busy, "a response has a request");
  agent.is_busy = false;
  const auto* search = request.body.get_if<wire::SearchLogs>();
  const auto* listed = response ? response->get_if<wire::LoggedTasks>() : nullptr;
  const auto* matches = response ? response->get_if<wire::LogMatchRows>() : nullptr;
  if (search == nullptr && listed != nullptr) {
    agent.needs_listing = false;
    for (const wire::LoggedTask& task : listed->rows) {
      if (task.removed_tasks > 0) {
        removed_.on_gap(agent.target.id, task);
      } else {
        add(agent, task, nullptr);
      }
    }
    has_found_tasks_ = has_found_tasks_ || !listed->rows.empty();
  } else if (search != nullptr && matches != nullptr && !matches->rows.empty()) {
    for (std::size_t i = 0; i < std::min(matches->rows.size(), search->cursors.size()); ++i) {
      const wire::LogCursor& cursor = search->cursors[i];
      on_matches(
          agent,
          agent.outputs.at({{cursor.source.framework, cursor.source.task}, cursor.standard_error}),
          matches->rows[i]);
    }
  } else {
    const Error error = response ? Error{Errc::protocol, "its response does not fit the request"}
                                 : response.error();
    if (error.code == Errc::permission || error.code == Errc::invalid_argument) failure_ = error;
    agent.retry_at = options_.follow ? now + search_poll_interval : time_never;
    return skip(agent, error.message());
  }
  agent.is_failing = false;
  has_response_ = true;
}

void LogMerger::on_matches(const Agent& agent, Output& output, const wire::LogMatches& matches) {
  const wire::LoggedTask& task = output.cursor.source;
  if (matches.is_refused) refusal_ = reasons::denial_error(matches.problem);
  has_read_ = has_read_ || !matches.is_refused;
  const bool is_repeated =
      matches.is_refused && output.cursor.standard_error && options_.standard_output;
  if (!matches.problem.empty() && !is_repeated && !std::exchange(output.has_warned, true)) {
    report_gap("the output of " + task.task.value() + " is not complete: " + matches.problem);
  }
  if (matches.is_missing && output.has_run)
    removed_.on_missing(agent.target.id, task, output.ended_at);
  const ByteView text = matches.lines.view();
  auto time = matches.times.begin();
  for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    // Lines keep their order even if the agent's clock was set back.
    for (; time != matches.times.end() && time->offset <= at; ++time)
      output.next_at = std::max(output.next_at, time->at);
    end = std::min(text.find('\n', at), text.size());
    output.lines.push_back({.at = output.next_at,
                            .task = task.task.value(),
                            .framework = task.framework.value(),
                            .agent = agent.target.id.value(),
                            .standard_error = output.cursor.standard_error,
                            .text = valid_utf8(text.substr(at, end - at))});
  }
  output.next_at = std::max(output.next_at, matches.next_at);
  output.cursor.offset = matches.offset;
  output.cursor.seeks_tail = output.is_polled = false;
  // A task that writes faster than it is read must not prolong the search for ever.
  if (!output.first_size) output.first_size = matches.size;
  output.at_end = matches.at_end || (!is_caught_up_ && matches.offset >= *output.first_size);
  // The agent may not have heard yet of a task that the masters have launched.
  output.is_done =
      matches.is_refused || (matches.at_end && !matches.is_open && !output.was_running);
}

WallTime LogMerger::horizon() const {
  WallTime oldest = WallTime::max();
  for (const auto& [id, agent] : agents_) {
    if (agent.is_failing) continue;
    if (agent.needs_listing) return WallTime::min();
    for (const auto& [key, output] : agent.outputs) {
      if (!output.at_end) oldest = std::min(oldest, output.next_at);
    }
  }
  return oldest;
}

std::optional<LogBatch> LogMerger::take_batch() {
  const WallTime limit = horizon();
  std::vector<TaskLogLine>& lines = batch_.lines;
  const auto held = std::ssize(lines);
  for (auto& [id, agent] : agents_) {
    for (auto& [key, output] : agent.outputs) {
      for (; !output.lines.empty() && output.lines.front().at <= limit; output.lines.pop_front())
        lines.push_back(std::move(output.lines.front()));
    }
  }
  if (!std::ranges::is_sorted(lines.begin() + held, lines.end(), {}, &TaskLogLine::at))
    std::ranges::stable_sort(lines.begin() + held, lines.end(), {}, &TaskLogLine::at);
  const bool was_caught_up =
      std::exchange(is_caught_up_, is_caught_up_ || limit == WallTime::max());
  if (!was_caught_up && options_.tail && lines.size() > *options_.tail)
    lines.erase(lines.begin(), lines.end() - *options_.tail);
  if (failure() || (!is_caught_up_ && (options_.tail || lines.empty()))) return std::nullopt;
  if (is_caught_up_) {
    // Output older than a full tail would not have been part of it.
    const bool is_full = !was_caught_up && options_.tail == lines.size();
    const WallTime since = !is_full ? WallTime() : lines.empty() ? WallTime::max() : lines[0].at;
    if (auto warning = removed_.take_warning(since)) report_gap(*std::move(warning));
  }
  if (was_caught_up && lines.empty() && batch_.skipped.empty() && batch_.warnings.empty())
    return std::nullopt;
  batch_.is_caught_up = is_caught_up_;
  return std::exchange(batch_, {});
}

// All outputs are polled together, so that their new lines are merged without comparing clocks.
void LogMerger::poll(Time now) {
  if (!options_.follow || !is_caught_up_ || now < poll_at_) return;
  const auto is_polled = [](const auto& entry) { return entry.second.is_polled; };
  for (const auto& [id, agent] : agents_) {
    if (!agent.is_failing && std::ranges::any_of(agent.outputs, is_polled)) return;
  }
  poll_at_ = now + search_poll_interval;
  for (auto& [id, agent] : agents_) {
    for (auto& [key, output] : agent.outputs) {
      if (!output.at_end || output.is_done) continue;
      output.at_end = false;
      output.is_polled = output.lines.empty();
    }
  }
}

std::vector<LogMerger::Request> LogMerger::take_requests(Time now) {
  poll(now);
  std::size_t open_outputs = 0;
  for (const auto& [id, agent] : agents_) {
    for (const auto& [key, output] : agent.outputs) open_outputs += output.at_end ? 0 : 1;
  }
  std::vector<Request> requests;
  for (auto& [id, agent] : agents_) {
    if (agent.is_busy || now < agent.retry_at || !agent.excuse.empty()) continue;
    if (agent.needs_listing) {
      requests.push_back(
          {agent.target,
           wire::ListLoggedTasks{jobs_.value_or(wire::JobSelector()), options_.since, true},
           history_timeout});
    } else if (auto search = search_of(agent, open_outputs)) {
      requests.push_back(*std::move(search));
    } else {
      continue;
    }
    agent.is_busy = true;
  }
  return requests;
}

std::optional<LogMerger::Request> LogMerger::search_of(Agent& agent,
                                                       std::size_t open_outputs) const {
  std::vector<Output*> wanted;
  for (auto& [key, output] : agent.outputs) {
    if (!output.at_end && output.lines.empty()) wanted.push_back(&output);
  }
  if (wanted.empty()) return std::nullopt;
  std::ranges::stable_sort(wanted, {}, &Output::next_at);
  wanted.resize(std::min(wanted.size(), wire::log_cursors_max));
  const bool is_backlog = std::ranges::all_of(
      wanted, [](const Output* one) { return one->first_size && !one->is_polled; });
  wire::SearchLogs search{
      .pattern = options_.pattern,
      .ignore_case = options_.ignore_case,
      .since = options_.since,
      .until = options_.until,
      .tail = options_.tail.value_or(0),
      .whole_lines = options_.follow,
      .container = options_.container,
      .cursor_size_max = static_cast<std::uint32_t>(
          std::max(search_window / std::max(open_outputs, wanted.size()), search_share_min)),
      .size_max = is_backlog ? search_response_large : search_response_small};
  for (Output* output : wanted) {
    output->was_running = output->is_running;
    search.cursors.push_back(output->cursor);
  }
  return Request{agent.target, std::move(search), is_backlog ? backlog_timeout : history_timeout};
}

std::optional<Error> LogMerger::failure() const {
  if (failure_ || !is_caught_up_) return failure_;
  if (refusal_ && !has_read_) return refusal_;
  return options_.follow || has_response_ ? std::nullopt : outage_;
}

std::optional<Result<void>> LogMerger::result() const {
  if (auto error = failure()) return Result<void>(*std::move(error));
  if (!is_caught_up_) return std::nullopt;
  if (!options_.follow) return check_complete();
  const auto is_done = [](const auto& entry) { return entry.second.is_done; };
  for (const auto& [id, agent] : agents_) {
    if (!agent.is_failing && !std::ranges::all_of(agent.outputs, is_done)) return std::nullopt;
  }
  return is_final_ ? std::optional(check_complete()) : std::nullopt;
}

void LogMerger::report_gap(std::string what) {
  has_gap_ = true;
  batch_.warnings.push_back(std::move(what));
}

// An agent that has responded again has continued where it had stopped.
Result<void> LogMerger::check_complete() const {
  const auto silent =
      std::ranges::count_if(agents_, [](const auto& entry) { return entry.second.is_failing; });
  if (silent > 0) {
    return Error{Errc::unreachable, "the search is not complete: it lacks the logs of " +
                                        count_of(static_cast<std::size_t>(silent), "agent")};
  }
  if (!has_gap_) return {};
  return Error{Errc::truncated, "the search is not complete: some logs could not be read in full"};
}

}  // namespace cluster::calls
