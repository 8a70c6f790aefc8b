// Formats events and the differences between specs.
#include <string>
#include <vector>

#include "api/lists/cells.hpp"
#include "api/lists/json/json_parts.hpp"
#include "base/text/json_text.hpp"
#include "cluster/client/listings.hpp"

namespace cluster {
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
    add(" ", "(" + std::to_string(event.count) + " times in " + age_text(event.last_at - event.at) +
                 ")");
  }
  return text;
}

}  // namespace

Listing list_of(const std::vector<RecordedEvent>& events) {
  Listing list({{"id", ""},
                {"at", "TIME"},
                {"last_at", ""},
                {"count", ""},
                {"kind", "EVENT"},
                {"severity", ""},
                {"subject", "SUBJECT"},
                {"hostname", "HOST"},
                {"reason", ""},
                {"message", "DETAILS"},
                {"actor", ""},
                {"project", ""},
                {"service", ""},
                {"version", ""},
                {"job", ""},
                {"framework", ""},
                {"task", ""},
                {"last_task", ""},
                {"agent", ""}});
  for (const RecordedEvent& event : events) {
    const bool is_widespread = !event.task.empty() && event.agent.empty();
    list.add({event.id, Cell(utc_text(event.at), utc_seconds_text(event.at)),
              utc_text(event.last_at), operators::number_cell(event.count), event.kind,
              std::string(word_of(event.severity)), subject_of_event(event),
              Cell(event.hostname, is_widespread ? "(others)" : ""), event.reason,
              Cell(event.message, details_of_event(event)), event.actor, event.project,
              event.service, operators::number_cell(event.version), event.job, event.framework,
              event.task, event.last_task, event.agent});
  }
  return list;
}

Listing list_of(const std::vector<SpecChange>& changes) {
  Listing list({{"field", "FIELD"}, {"before", "BEFORE"}, {"after", "AFTER"}, {"is_hidden", ""}});
  for (const SpecChange& change : changes) {
    list.add({change.field, change.before, change.after, Cell::truth(change.is_hidden)});
  }
  return list;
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

std::string to_json(const VersionDiff& diff) {
  return operators::text_of(
      {{"from", diff.from},
       {"to", diff.to},
       {"changes", json_from<operators::Json>(list_of(diff.changes).json())}});
}

}  // namespace cluster
