// Formats events, plans, explanations and the differences between specs.
#include <string>
#include <vector>

#include "api/lists/tables.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {
namespace {

const std::string& subject_of_event(const RecordedEvent& event) {
  for (const std::string* name : {&event.task, &event.service, &event.job}) {
    if (!name->empty()) return *name;
  }
  return event.agent;
}

std::string utc_seconds_text(WallTime at) {
  const std::string text = utc_text(at);
  return text.substr(0, text.find('.')) + "Z";
}

std::string details_of_event(const RecordedEvent& event) {
  std::string text = event.message.starts_with(event.reason) ? "" : event.reason;
  const auto add = [&](const char* separator, const std::string& part) {
    if (!part.empty()) text += (text.empty() ? "" : separator) + part;
  };
  add(": ", event.message);
  if (text.find("by " + event.actor) == std::string::npos && !event.actor.empty()) {
    add(", ", "by " + event.actor);
  }
  if (event.count > 1) {
    const std::string last = event.last_task == event.task ? "" : ", last " + event.last_task;
    add(" ", "(" + std::to_string(event.count) + " times in " + age_text(event.last_at - event.at) +
                 last + ")");
  }
  return text;
}

const FieldTable<RecordedEvent>& event_table() {
  using Row = RecordedEvent;
  static const auto& table = *new FieldTable<Row>{
      {"id", &Row::id},
      {"at", [](const Row& row) { return with_text(row.at, utc_seconds_text(row.at)); }, "TIME"},
      {"last_at", &Row::last_at},
      {"count", &Row::count},
      {"kind", &Row::kind, "EVENT"},
      {"severity", &Row::severity},
      {"subject", subject_of_event, "SUBJECT"},
      {"hostname",
       [](const Row& row) {
         return with_text(row.hostname, !row.task.empty() && row.agent.empty() ? "(others)" : "");
       },
       "HOST"},
      {"reason", &Row::reason},
      {"message", [](const Row& row) { return with_text(row.message, details_of_event(row)); },
       "DETAILS"},
      {"actor", &Row::actor},
      {"project", &Row::project},
      {"service", &Row::service},
      {"version", &Row::version},
      {"job", &Row::job},
      {"framework", &Row::framework},
      {"task", &Row::task},
      {"last_task", &Row::last_task},
      {"agent", &Row::agent}};
  return table;
}

const FieldTable<SpecChange>& spec_change_table() {
  using Row = SpecChange;
  static const auto& table = *new FieldTable<Row>("SpecChange", "",
                                                  {{"field", &Row::field, "FIELD"},
                                                   {"before", &Row::before, "BEFORE"},
                                                   {"after", &Row::after, "AFTER"},
                                                   {"is_hidden", &Row::is_hidden}});
  return table;
}

const FieldTable<VersionDiff>& version_diff_table() {
  using Row = VersionDiff;
  static const auto& table = *new FieldTable<Row>{
      {"from", &Row::from}, {"to", &Row::to}, {"changes", &Row::changes, spec_change_table()}};
  return table;
}

const FieldTable<PlannedStep>& planned_step_table() {
  using Row = PlannedStep;
  static const auto& table = *new FieldTable<Row>("PlannedStep", "",
                                                  {{"action", &Row::action},
                                                   {"job", &Row::job},
                                                   {"task", &Row::task},
                                                   {"from", &Row::from},
                                                   {"to", &Row::to},
                                                   {"why", &Row::why}});
  return table;
}

}  // namespace

const FieldTable<ChangePlan>& plan_table() {
  using Row = ChangePlan;
  static const auto& table =
      *new FieldTable<Row>("Plan", "What a change would do.",
                           {{"summary", &Row::summary},
                            {"steps", &Row::steps, planned_step_table()},
                            {"changes", &Row::changes, spec_change_table()},
                            {"missing_image", &Row::missing_image, omit_empty},
                            {"image_digests", &Row::image_digests, omit_empty},
                            {"lookup_problem", &Row::lookup_problem, omit_empty},
                            {"refusal", &Row::refusal, omit_empty}});
  return table;
}

const FieldTable<Explanation>& reasons_table() {
  using Row = Explanation;
  static const auto& table =
      *new FieldTable<Row>("Reasons", "Why something waits. Each of the `changes` would help.",
                           {{"summary", &Row::summary},
                            {"reasons", &Row::reasons},
                            {"changes", &Row::changes},
                            {"reach", &Row::reach, omit_empty},
                            {"cause", &Row::cause}});
  return table;
}

}  // namespace cluster::operators

namespace cluster {

Listing list_of(const std::vector<RecordedEvent>& events) {
  return operators::event_table().list(events);
}

Listing list_of(const std::vector<SpecChange>& changes) {
  return operators::spec_change_table().list(changes);
}

std::string changes_text(const std::vector<SpecChange>& changes) {
  std::string text;
  for (const SpecChange& change : changes) {
    if (change.before.empty()) {
      text += "  + " + change.field + ": " + change.after;
    } else if (change.after.empty()) {
      text += "  - " + change.field + ": " + change.before;
    } else {
      text += "  ~ " + change.field + ": " + change.before;
      if (!change.is_hidden) text += " -> " + change.after;
    }
    text += '\n';
  }
  return for_terminal(text);
}

std::string to_json(const VersionDiff& diff) { return operators::version_diff_table().json(diff); }

std::string to_json(const ChangePlan& plan) { return operators::plan_table().json(plan); }

std::string to_json(const Explanation& explanation) {
  return operators::reasons_table().json(explanation);
}

}  // namespace cluster
