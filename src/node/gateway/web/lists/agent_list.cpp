#include "node/gateway/web/lists/agent_list.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "api/model/holdings.hpp"

namespace cluster::gateway {
namespace {

using operators::AgentOfView;

FieldValue text(std::string_view value) { return value; }
FieldValue real(Scalar value) { return value.to_double(); }

// Keeps the words of an enum, because many rows refer to them.
template <class Value>
std::string_view word_for(Value value) {
  static const std::array<std::string, 4> all = [] {
    std::array<std::string, 4> made;
    for (std::size_t i = 0; i < made.size(); ++i) {
      made[i] = registry::to_string(static_cast<Value>(i));
    }
    return made;
  }();
  return all.at(static_cast<std::size_t>(value));
}

std::string_view state_of(const AgentOfView& agent) {
  const bool is_away = agent.record->state == AgentRecord::State::registered && !agent.is_connected;
  return is_away ? "disconnected" : word_for(agent.record->state);
}

std::string_view service_of(const AgentOfView& agent) {
  const bool is_gone = agent.record->state == AgentRecord::State::gone;
  return is_gone ? "-" : word_for(agent.record->service);
}

}  // namespace

AgentList::AgentList(const operators::View& view, const registry::CallerRights& rights,
                     const std::vector<std::string_view>& columns)
    : columns_(columns), agents_(view, rights) {
  for (std::string_view column : columns) readers_.push_back(reader_of(column));
}

AgentList::Read AgentList::reader_of(std::string_view column) {
  using One = const AgentOfView&;
  static constexpr std::pair<std::string_view, Read> all[] = {
      {"id", [](One agent) { return text(agent.record->id.value()); }},
      {"hostname", [](One agent) { return text(agent.record->hostname); }},
      {"state", [](One agent) { return text(state_of(agent)); }},
      {"service", [](One agent) { return text(service_of(agent)); }},
      {"tasks", [](One agent) { return FieldValue(static_cast<double>(agent.held->tasks())); }},
      {"cpus_used", [](One agent) { return real(agent.reserved("cpus")); }},
      {"cpus", [](One agent) { return real(agent.record->total.cpus()); }},
      {"mem_used", [](One agent) { return real(agent.reserved("mem")); }},
      {"mem", [](One agent) { return real(agent.record->total.mem()); }},
      {"cpus_measured", [](One agent) { return real(agent.utilization().measured.cpus()); }},
      {"cpus_reclaimable", [](One agent) { return real(agent.utilization().reclaimable.cpus()); }},
      {"cpus_reclaimed", [](One agent) { return real(agent.utilization().reclaimed.cpus()); }},
      {"mem_measured", [](One agent) { return real(agent.utilization().measured.mem()); }},
      {"mem_reclaimable", [](One agent) { return real(agent.utilization().reclaimable.mem()); }},
      {"mem_reclaimed", [](One agent) { return real(agent.utilization().reclaimed.mem()); }},
      {"isolation", [](One agent) { return text(agent.record->isolation); }}};
  const auto* found = std::ranges::find(all, column, &std::pair<std::string_view, Read>::first);
  return found == std::end(all) ? nullptr : found->second;
}

bool AgentList::can_choose(const Selection& wanted) const {
  const auto can_read = [&](std::size_t column) { return readers_[column] != nullptr; };
  return wanted.search.empty() && (!wanted.order || can_read(*wanted.order)) &&
         std::ranges::all_of(wanted.filters, can_read, &Selection::Filter::column);
}

bool AgentList::can_write(const Selection& wanted) const {
  return !wanted.fields.empty() && std::ranges::all_of(wanted.fields, [](const std::string& field) {
    return reader_of(field) != nullptr;
  });
}

FieldValue AgentList::read(std::size_t agent, std::size_t column) const {
  FieldValue value = readers_[column](agents_.all()[agent]);
  const auto* its_text = std::get_if<std::string_view>(&value);
  return its_text != nullptr && its_text->empty() ? FieldValue() : value;
}

void AgentList::write(JsonWriter& out, std::size_t agent, const Selection& wanted) const {
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    if (std::ranges::find(wanted.fields, columns_[i]) == wanted.fields.end()) continue;
    const FieldValue value = readers_[i](agents_.all()[agent]);
    const auto* number = std::get_if<double>(&value);
    out.key(columns_[i]);
    number != nullptr ? out.value(*number) : out.value(std::get<std::string_view>(value));
  }
}

}  // namespace cluster::gateway
