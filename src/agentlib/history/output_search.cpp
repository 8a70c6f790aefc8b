#include "agentlib/history/output_search.hpp"

#include <algorithm>
#include <functional>
#include <queue>
#include <utility>

#include "agentlib/history/job_owner.hpp"
#include "agentlib/history/output_lines.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "base/check.hpp"
#include "base/text/line_pattern.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::uint32_t search_response_max = 1 << 20;
// After the deadline, the last block of each remaining output is still searched for its tail.
constexpr std::chrono::milliseconds tail_overtime{300};

constexpr const char* partial_output = "its agent did not keep or could not store all of it";

class OutputSearch {
 public:
  using Clock = std::chrono::steady_clock;

  OutputSearch(const wire::SearchLogs& request, LinePattern pattern, Clock::time_point deadline)
      : request_(request),
        pattern_(std::move(pattern)),
        deadline_(deadline),
        room_(std::min(request.size_max, search_response_max)) {}

  bool has_budget_for(const wire::LogCursor& cursor) const {
    return room_ > 0 && Clock::now() < (cursor.seeks_tail ? deadline_ + tail_overtime : deadline_);
  }

  void search(const std::string& directory, const wire::LogCursor& cursor, wire::LogMatches& row) {
    const std::string name = output_name(request_.container, cursor.standard_error);
    const TaskKey key{cursor.source.framework, cursor.source.task};
    auto parts = with_output_directory(directory, key, [&](const std::string& sandbox) {
      auto opened = open_parts(sandbox, name.c_str());
      if (opened && !opened->empty() && cursor.offset < opened->back().end())
        times_ = read_output_times(sandbox + "/" + name);
      return opened;
    });
    if (!parts) {
      if (parts.error().code != Errc::not_found) row.problem = parts.error().context;
      row.is_missing = row.problem.empty() && !row.is_open;
      return;
    }
    row.size = parts->empty() ? 0 : parts->back().end();
    if (cursor.offset >= row.size) return;
    OutputLines output(*std::move(parts));
    std::uint64_t end =
        row.is_open && request_.whole_lines ? output.start_of_line(row.size) : row.size;
    if (request_.until != WallTime()) end = std::min(end, offset_after(output, request_.until));
    WallTime since = request_.since;
    if (cursor.seeks_tail && request_.tail > 0 && latest_.size() == request_.tail)
      since = std::max(since, latest_.top());
    // Output before the oldest known time may be within the range.
    if (!times_.empty() && since > time_of(times_.front().offset)) {
      row.offset = std::max(
          row.offset, offset_after(output, since - std::chrono::milliseconds(output_time_step)));
    }
    if (cursor.seeks_tail) {
      row.offset = find_tail(output, row.offset, end, row.problem);
    } else {
      scan(output, end, row);
    }
    row.at_end = row.offset >= end;
    row.next_at = time_of(row.offset);
  }

 private:
  void scan(OutputLines& output, std::uint64_t end, wire::LogMatches& row) {
    const std::size_t size_max =
        std::clamp<std::size_t>(request_.cursor_size_max, 1, std::max<std::size_t>(room_, 1));
    std::string lines;
    while (row.offset < end && lines.size() < size_max) {
      const OutputLines::Block block = output.first_block(row.offset, end);
      if (block.text.empty() || block.offset != row.offset) row.problem = partial_output;
      std::string_view rest = block.text;
      while (lines.size() < size_max) {
        const auto line = pattern_.take_match(rest);
        if (!line) break;
        const WallTime at = time_of(offset_of(block, *line));
        if (row.times.empty() || row.times.back().at != at) row.times.push_back({lines.size(), at});
        lines.append(*line).push_back('\n');
      }
      row.offset = block.text.empty() ? end : offset_of(block, rest);
      if (Clock::now() >= deadline_) break;
    }
    room_ -= std::min(room_, lines.size() + row.times.size() * sizeof(wire::LogTime));
    row.lines = Bytes(std::move(lines));
  }

  // Returns the offset of the first of the last matching lines, or `end`.
  std::uint64_t find_tail(OutputLines& output, std::uint64_t begin, std::uint64_t end,
                          std::string& problem) {
    std::uint64_t start = end;
    std::vector<std::uint64_t> offsets;
    for (std::uint32_t wanted = request_.tail, blocks = 0; wanted > 0; ++blocks) {
      const OutputLines::Block block = output.last_block(begin, end);
      if (block.text.empty() && begin < end) problem = partial_output;
      if (block.text.empty()) break;
      if (blocks > 0 && Clock::now() >= deadline_) {
        const std::string reached = utc_text(time_of(end));
        problem = "the search ran out of time" +
                  (reached.empty() ? "" : " for lines before " + reached) +
                  "; narrow the time range, or search without a tail";
        break;
      }
      std::string_view rest = block.text;
      while (const auto line = pattern_.take_match(rest))
        offsets.push_back(offset_of(block, *line));
      for (; wanted > 0 && !offsets.empty(); --wanted, offsets.pop_back()) {
        start = offsets.back();
        latest_.push(time_of(start));
        if (latest_.size() > request_.tail) latest_.pop();
      }
      end = block.offset;
    }
    return start;
  }

  static std::uint64_t offset_of(const OutputLines::Block& block, std::string_view part) {
    return block.offset + static_cast<std::uint64_t>(part.data() - block.text.data());
  }

  WallTime time_of(std::uint64_t offset) const {
    const auto after = std::ranges::upper_bound(times_, offset, {}, &OutputTime::offset);
    return after == times_.begin() ? WallTime()
                                   : WallTime(std::chrono::milliseconds(std::prev(after)->at));
  }

  // Returns the start of the first line that has bytes from after this time.
  std::uint64_t offset_after(OutputLines& output, WallTime at) const {
    const auto found = std::ranges::find_if(
        times_,
        [ms = at.time_since_epoch().count()](const OutputTime& time) { return time.at > ms; });
    return found == times_.end() ? output.size()
                                 : output.start_of_line(std::min(found->offset, output.size()));
  }

  const wire::SearchLogs& request_;
  const LinePattern pattern_;
  const Clock::time_point deadline_;
  std::size_t room_;               // The bytes that the response may still take.
  std::vector<OutputTime> times_;  // They belong to the current output.
  // The times of the latest `tail` matches so far. Older parts of further outputs are skipped.
  std::priority_queue<WallTime, std::vector<WallTime>, std::greater<>> latest_;
};

}  // namespace

Result<wire::LogMatchRows> search_outputs(const std::string& agent_directory,
                                          const wire::SearchLogs& request,
                                          std::vector<wire::LogMatches> rows,
                                          std::chrono::steady_clock::time_point deadline) {
  CLUSTER_CHECK(rows.size() == request.cursors.size(), "each cursor has a row");
  auto pattern = LinePattern::compile(request.pattern, request.ignore_case);
  if (!pattern) return pattern.error();
  OutputSearch search(request, *std::move(pattern), deadline);
  std::size_t done = 0;
  for (const wire::LogCursor& cursor : request.cursors) {
    if (done > 0 && !search.has_budget_for(cursor)) break;
    wire::LogMatches& row = rows[done++];
    row.offset = cursor.offset;
    row.at_end = true;
    const TaskKey key{cursor.source.framework, cursor.source.task};
    // The permission was checked for the role that the caller has named.
    const std::string& role = cursor.source.role;
    if (row.is_refused || (!role.empty() && role != stored_job_role(agent_directory, key))) {
      row.is_open = false;
      row.is_missing = !row.is_refused;
      continue;
    }
    search.search(agent_directory, cursor, row);
  }
  rows.resize(done);
  return wire::LogMatchRows{std::move(rows)};
}

}  // namespace cluster::agentlib
