#include "usage_table.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <map>
#include <tuple>

#include "cluster/client/listings.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct MeasuredTask {
  const AgentUsage* agent = nullptr;
  const TaskUsage* usage = nullptr;
  // Amounts for each second; none without an earlier measurement.
  std::optional<double> cpus{};
  std::optional<double> throttled{};  // The part of the time.
  std::optional<double> read{};
  std::optional<double> written{};
  std::optional<double> received{};
  std::optional<double> sent{};
};

double in_bytes(std::uint64_t bytes) { return static_cast<double>(bytes); }

MeasuredTask row_of(const AgentUsage& agent, const TaskUsage& usage, const TaskUsage* before) {
  MeasuredTask row{.agent = &agent, .usage = &usage};
  if (before == nullptr) return row;
  const double seconds = std::chrono::duration<double>(usage.at - before->at).count();
  const auto rate = [seconds](double then, double now) {
    return std::optional(std::max(now - then, 0.0) / seconds);
  };
  const auto time_rate = [&](Duration then, Duration now) {
    return rate(0, std::chrono::duration<double>(now - then).count());
  };
  // Less than before: the task was restarted.
  if (seconds <= 0 || usage.cpu_user < before->cpu_user) return row;
  row.cpus = time_rate(before->cpu_user + before->cpu_system, usage.cpu_user + usage.cpu_system);
  if (const auto periods = usage.cpu_periods - before->cpu_periods;
      usage.cpu_periods > before->cpu_periods) {
    row.throttled =
        in_bytes(usage.cpu_periods_throttled - before->cpu_periods_throttled) / in_bytes(periods);
  }
  row.read = rate(in_bytes(before->read_bytes), in_bytes(usage.read_bytes));
  row.written = rate(in_bytes(before->written_bytes), in_bytes(usage.written_bytes));
  if (usage.network && before->network) {
    row.received =
        rate(in_bytes(before->network->received_bytes), in_bytes(usage.network->received_bytes));
    row.sent = rate(in_bytes(before->network->sent_bytes), in_bytes(usage.network->sent_bytes));
  }
  return row;
}

std::string fixed(double value, int digits) {
  char text[32];
  std::snprintf(text, sizeof text, "%.*f", digits, value);
  return text;
}

Cell rate_cell(const std::optional<double>& rate) {
  return rate ? Cell::real(std::round(*rate), bytes_text(*rate)) : Cell::none();
}
Cell percent_cell(const std::optional<double>& part) {
  return part ? Cell::real(*part, fixed(*part * 100, 0) + "%") : Cell::none();
}
Cell count_cell(std::uint64_t count) { return Cell::number(static_cast<std::int64_t>(count)); }

double sum(const std::optional<double>& a, const std::optional<double>& b) {
  return a.value_or(0) + b.value_or(0);
}

// Larger values come first.
double weight_of(const MeasuredTask& row, UsageOrder order) {
  switch (order) {
    case UsageOrder::cpu: return row.cpus.value_or(0);
    case UsageOrder::memory: return in_bytes(row.usage->memory_bytes);
    case UsageOrder::disk: return sum(row.read, row.written);
    case UsageOrder::network: return sum(row.received, row.sent);
    case UsageOrder::name: break;
  }
  return 0;
}

std::vector<Cell> cells_of(const MeasuredTask& row) {
  const TaskUsage& usage = *row.usage;
  const Resources given = usage.resources;
  const double cpus = given.cpus().to_double() + given.scalar(revocable_cpus).to_double();
  const auto limit = usage.memory_limit_bytes;
  const TaskPressure pressure = usage.pressure.value_or(TaskPressure{});
  const auto pressure_cell = [&](double percent) {
    return usage.pressure ? Cell::real(percent) : Cell::none();
  };
  const double most = std::max({pressure.cpu, pressure.memory, pressure.io});
  return {usage.task.value(),
          usage.framework.value(),
          usage.name,
          usage.job.value(),
          row.agent->hostname,
          Cell::real(cpus),
          row.cpus ? Cell::real(std::round(*row.cpus * 1000) / 1000,
                                fixed(*row.cpus, 2) + "/" + Scalar::from_double(cpus).to_string())
                   : Cell::none(),
          Cell::real(std::chrono::duration<double>(usage.cpu_user + usage.cpu_system).count()),
          percent_cell(row.throttled),
          Cell::number(static_cast<std::int64_t>(usage.memory_bytes),
                       bytes_text(in_bytes(usage.memory_bytes)) +
                           (limit == 0 ? "" : "/" + bytes_text(in_bytes(limit)))),
          count_cell(limit),
          count_cell(usage.processes),
          count_cell(usage.threads),
          count_cell(usage.read_bytes),
          count_cell(usage.written_bytes),
          rate_cell(row.read),
          rate_cell(row.written),
          rate_cell(row.received),
          rate_cell(row.sent),
          pressure_cell(pressure.cpu),
          pressure_cell(pressure.memory),
          pressure_cell(pressure.io),
          usage.pressure ? Cell::real(most, fixed(most, 0) + "%") : Cell::none()};
}

}  // namespace

std::optional<UsageOrder> parse_usage_order(std::string_view word) {
  constexpr std::array<std::pair<std::string_view, UsageOrder>, 5> words{
      {{"cpu", UsageOrder::cpu},
       {"memory", UsageOrder::memory},
       {"disk", UsageOrder::disk},
       {"network", UsageOrder::network},
       {"name", UsageOrder::name}}};
  for (const auto& [name, order] : words) {
    if (word == name) return order;
  }
  return std::nullopt;
}

Listing usage_table(const std::vector<AgentUsage>& before, const std::vector<AgentUsage>& now,
                    UsageOrder order) {
  std::map<std::pair<FrameworkId, TaskId>, const TaskUsage*> known;
  for (const AgentUsage& agent : before) {
    for (const TaskUsage& usage : agent.tasks) known[{usage.framework, usage.task}] = &usage;
  }
  std::vector<MeasuredTask> rows;
  for (const AgentUsage& agent : now) {
    for (const TaskUsage& usage : agent.tasks) {
      const auto earlier = known.find({usage.framework, usage.task});
      rows.push_back(row_of(agent, usage, earlier == known.end() ? nullptr : earlier->second));
    }
  }
  std::ranges::sort(rows, [order](const MeasuredTask& a, const MeasuredTask& b) {
    return std::tuple(-weight_of(a, order), a.usage->task, a.usage->framework) <
           std::tuple(-weight_of(b, order), b.usage->task, b.usage->framework);
  });
  Listing list({{"task", "TASK"},
                {"framework", ""},
                {"name", ""},
                {"job", ""},
                {"hostname", "HOST"},
                {"cpus", ""},
                {"cpus_used", "CPUS"},
                {"cpu_seconds", ""},
                {"throttled", "THROTTLED"},
                {"memory_bytes", "MEMORY"},
                {"memory_limit_bytes", ""},
                {"processes", "PROCESSES"},
                {"threads", ""},
                {"read_bytes", ""},
                {"written_bytes", ""},
                {"read_rate", "READ/S"},
                {"write_rate", "WRITE/S"},
                {"receive_rate", "RECV/S"},
                {"send_rate", "SEND/S"},
                {"cpu_pressure", ""},
                {"memory_pressure", ""},
                {"io_pressure", ""},
                {"pressure", "PRESSURE"}});
  for (const MeasuredTask& row : rows) list.add(cells_of(row));
  return list;
}

}  // namespace cluster::app
