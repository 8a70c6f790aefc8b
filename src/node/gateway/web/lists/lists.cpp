#include "node/gateway/web/lists/lists.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/lists/lists.hpp"
#include "cluster/project_names.hpp"
#include "master/operator/queries/view_counts.hpp"
#include "master/operator/queries/waiting_count.hpp"
#include "node/gateway/web/lists/agent_list.hpp"
#include "node/gateway/web/lists/row_json.hpp"
#include "node/gateway/web/lists/selection.hpp"
#include "node/gateway/web/lists/task_list.hpp"
#include "node/gateway/web/response_tables.hpp"
#include "runtime/http/parameters.hpp"

namespace cluster::gateway {

struct PageResponse {
  std::size_t total;
  std::size_t matched;
  std::uint64_t position;
  std::uint64_t omitted = 0;
  RawJson rows{};
};

namespace {

using Parameters = std::map<std::string, std::string>;
using operators::Cell;
using operators::Listing;

constexpr std::array<std::string_view, 11> list_names = {
    "agents", "frameworks", "jobs",   "schedules", "tasks",       "services",
    "roles",  "audit",      "grants", "tokens",    "reservations"};

// `write_row` writes the fields of the row with this index in the page.
std::string page_json(std::size_t total, const ChosenRows& chosen, const operators::View& view,
                      const auto& write_row, std::uint64_t omitted = 0) {
  PageResponse page{total, chosen.matched, view.state.applied.value(), omitted};
  JsonWriter out(page.rows.json);
  out.open_array();
  for (std::size_t i = 0; i < chosen.page.size(); ++i) {
    out.open_object();
    write_row(out, i);
    out.close_object();
  }
  out.close_array();
  return page_table().json(page);
}

// Reads the cells of a list for its selection.
class Cells {
 public:
  explicit Cells(const Listing& list) : list_(list) {
    for (const auto& row : list.rows()) {
      for (const Cell& cell : row) {
        const auto* labels = std::get_if<Cell::Labels>(&cell.value);
        if (labels == nullptr || labels->empty()) continue;
        std::string& text = labels_[&cell];
        for (const auto& [name, value] : *labels) text += name + ":" + value + " ";
      }
    }
  }

  FieldValue operator()(std::size_t row, std::size_t column) const {
    const Cell& cell = list_.rows()[row][column];
    if (const auto* text = std::get_if<std::string>(&cell.value)) {
      return text->empty() ? FieldValue() : FieldValue(std::string_view(*text));
    }
    if (const auto* number = std::get_if<std::int64_t>(&cell.value)) {
      return static_cast<double>(*number);
    }
    if (const auto* real = std::get_if<double>(&cell.value)) return *real;
    if (const auto* truth = std::get_if<bool>(&cell.value)) {
      return std::string_view(*truth ? "true" : "false");
    }
    const auto labels = labels_.find(&cell);
    return labels == labels_.end() ? FieldValue() : FieldValue(std::string_view(labels->second));
  }

 private:
  const Listing& list_;
  std::unordered_map<const Cell*, std::string> labels_;
};

std::vector<std::string_view> columns_of(const Listing& list) {
  std::vector<std::string_view> columns;
  for (const operators::Column& column : list.columns()) columns.push_back(column.key);
  return columns;
}

Result<std::string> page_of(const Listing& list, const Parameters& parameters,
                            const operators::View& view) {
  const std::vector<std::string_view> columns = columns_of(list);
  const auto wanted = read_selection(parameters, columns);
  if (!wanted) return wanted.error();
  const std::size_t total = list.rows().size();
  const ChosenRows chosen = choose_rows(*wanted, total, columns.size(), Cells(list));
  return page_json(total, chosen, view, [&](JsonWriter& out, std::size_t i) {
    write_fields(out, list, chosen.page[i], wanted->fields);
  });
}

// Most pages are made without a row for each agent.
Result<std::string> agents_page(const Parameters& parameters, const operators::View& view,
                                const registry::CallerRights& rights) {
  static const Listing none = operators::list_of(wire::AgentRows(), WallTime());
  static const std::vector<std::string_view> columns = columns_of(none);
  const auto wanted = read_selection(parameters, columns);
  if (!wanted) return wanted.error();
  const AgentList agents(view, rights, columns);
  if (!agents.can_choose(*wanted)) {
    wire::AgentRows rows;
    for (std::size_t i = 0; i < agents.size(); ++i) rows.rows.push_back(agents.row(i));
    return page_of(operators::list_of(rows, WallTime()), parameters, view);
  }
  const ChosenRows chosen = choose_rows(
      *wanted, agents.size(),
      [&](std::size_t row, std::size_t column) { return agents.read(row, column); },
      [](std::size_t) { return true; });
  wire::AgentRows rows;
  const bool needs_rows = !agents.can_write(*wanted);
  for (std::uint32_t row : chosen.page) {
    if (needs_rows) rows.rows.push_back(agents.row(row));
  }
  const Listing list = operators::list_of(rows, WallTime());
  return page_json(agents.size(), chosen, view, [&](JsonWriter& out, std::size_t i) {
    needs_rows ? write_fields(out, list, i, wanted->fields)
               : agents.write(out, chosen.page[i], *wanted);
  });
}

Result<std::string> tasks_page(const Parameters& parameters, const operators::View& view,
                               const registry::CallerRights& rights) {
  const std::vector<std::string_view>& columns = TaskList::columns();
  const auto wanted = read_selection(parameters, columns);
  if (!wanted) return wanted.error();
  const auto is_unreadable = [](std::size_t column) { return !TaskList::is_readable(column); };
  const auto filter =
      std::ranges::find_if(wanted->filters, is_unreadable, &Selection::Filter::column);
  const bool has_order = wanted->order && is_unreadable(*wanted->order);
  if (has_order || filter != wanted->filters.end()) {
    return Error{Errc::invalid_argument,
                 "tasks cannot be chosen or sorted by '" +
                     std::string(columns[has_order ? *wanted->order : filter->column]) + "'"};
  }

  const TaskList tasks(view, rights, *wanted);
  ChosenRows chosen = choose_rows(
      *wanted, tasks.size(),
      [&](std::size_t row, std::size_t column) { return tasks.read(row, column); },
      TaskList::Search(tasks, wanted->search));
  if (wanted->takes_every_row()) chosen.matched = tasks.total();
  wire::TaskRows rows;
  for (std::uint32_t row : chosen.page) rows.rows.push_back(tasks.row(row));
  const Listing list = operators::list_of(rows, WallTime());
  std::size_t total = tasks.total();
  if (view.has_only_named_waiting || (view.waiting.empty() && parameters.contains("state")))
    total = total - tasks.waiting() + operators::tally_jobs(view, rights).waiting_tasks;
  const auto write_row = [&](JsonWriter& out, std::size_t i) {
    write_fields(out, list, i, wanted->fields);
  };
  const auto state = parameters.find("state");
  const bool has_waiting = state == parameters.end() || state->second.empty() ||
                           state->second.find("waiting") != std::string::npos;
  return page_json(
      total, chosen, view, write_row,
      has_waiting ? operators::count_unlisted_tasks(view, rights, selected_jobs(*wanted)) : 0);
}

// As in `cluster audit`, `refused` may be a flag, and a user's name also matches their credentials.
Result<std::string> audit_page(Parameters parameters, const operators::View& view,
                               const registry::CallerRights& rights) {
  const wire::GetAudit all{.limit = static_cast<std::uint32_t>(view.state.audit.size())};
  auto audit = operators::answer(all, view, rights).get<wire::AuditRows>();
  if (const auto given = parameters.find("refused");
      given != parameters.end() && !given->second.empty()) {
    if (const auto is_refused = http::parse_flag(given->second)) {
      std::erase_if(audit.rows,
                    [&](const AuditRecord& row) { return row.refused.empty() == *is_refused; });
      parameters.erase(given);
    }
  }
  if (const auto given = parameters.find("who"); given != parameters.end()) {
    const std::string names = "," + given->second + ",";
    std::set<std::string> credentials;
    for (const AuditRecord& row : audit.rows) {
      std::string user = row.who.substr(0, row.who.find(" ("));
      for (const std::string_view prefix : {"cluster:client:", "user "}) {
        if (user.starts_with(prefix)) user.erase(0, prefix.size());
      }
      if (user != row.who && names.find("," + user + ",") != names.npos)
        credentials.insert(row.who);
    }
    for (const std::string& who : credentials) given->second += "," + who;
  }
  return page_of(operators::list_of(audit), parameters, view);
}

}  // namespace

// `Schemas::of_page` names the schema, and gives `rows` its type.
const FieldTable<PageResponse>& page_table() {
  using Row = PageResponse;
  static const auto& table = *new FieldTable<Row>(
      "",
      "One page of a list. `matched` counts the rows that pass the filters. `omitted` counts the "
      "waiting tasks at the end of a long queue, which are on no page.",
      {{"total", &Row::total},
       {"matched", &Row::matched},
       {"position", &Row::position},
       {"omitted", &Row::omitted},
       {"rows", &Row::rows}});
  return table;
}

bool is_list(std::string_view name) {
  return std::ranges::find(list_names, name) != list_names.end();
}

Result<std::string> list_page(std::string_view name, const Parameters& parameters,
                              const operators::View& view, const registry::CallerRights& rights) {
  if (parameters.contains("project") &&
      (name == "tasks" || name == "jobs" || name == "schedules")) {
    Parameters others = parameters;
    const std::string project = others.extract("project").mapped();
    return list_page(name, others, view, rights.within(project));
  }
  // The answers contain only what the caller may see.
  const auto answer_page = [&](const auto& query, auto rows, auto... now) {
    rows = operators::answer(query, view, rights).template get<decltype(rows)>();
    return page_of(operators::list_of(rows, now...), parameters, view);
  };
  constexpr WallTime now;  // Only tables show ages.
  if (name == "tasks") return tasks_page(parameters, view, rights);
  if (name == "frameworks") return answer_page(wire::GetFrameworks{}, wire::FrameworkRows{}, now);
  if (name == "jobs") return answer_page(wire::GetJobs{}, wire::JobRows{}, now);
  if (name == "schedules") return answer_page(wire::GetSchedules{}, wire::ScheduleRows{}, now);
  if (name == "roles") return answer_page(wire::GetRoles{}, wire::RoleRows{});
  if (name == "reservations") return answer_page(wire::GetBookings{}, wire::BookingRows{});
  if (name == "agents") return agents_page(parameters, view, rights);
  if (name == "services") {
    const auto services =
        operators::answer(wire::GetServices{}, view, rights).get<wire::ServiceRows>();
    return services_page(services, parameters, view.state.applied);
  }
  if (name == "grants" || name == "tokens") {
    const auto access = operators::answer(wire::GetAccess{}, view, rights).get<wire::AccessRows>();
    const bool is_of_grants = name == "grants";
    return page_of(
        is_of_grants ? operators::grants_of(access, now) : operators::tokens_of(access, now),
        parameters, view);
  }
  if (!rights.allows(Right::view, {})) {
    return Error{Errc::permission,
                 "the audit trail needs the right \"view\" for the whole cluster"};
  }
  return audit_page(parameters, view, rights);
}

Result<std::string> services_page(const wire::ServiceRows& services, const Parameters& parameters,
                                  Position applied) {
  operators::View view;
  view.state.applied = applied;
  if (!parameters.contains("project"))
    return page_of(operators::list_of(services, WallTime()), parameters, view);
  Parameters others = parameters;
  const std::string project = others.extract("project").mapped();
  wire::ServiceRows chosen;
  for (const wire::ServiceRow& row : services.rows) {
    if (project.empty() || is_in_project(project, row.record.name)) chosen.rows.push_back(row);
  }
  return page_of(operators::list_of(chosen, WallTime()), others, view);
}

}  // namespace cluster::gateway
