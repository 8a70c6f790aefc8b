// The JSON of Mesos' endpoints that are older than its v1 API: /state, /slaves and others. Their
// objects differ from the v1 messages: resources are numbers and texts, ids are texts.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/mesos/codec.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "api/model/records.hpp"
#include "base/text/json_writer.hpp"
#include "cluster/resources.hpp"
#include "cluster/task.hpp"
#include "schema/mesos/tasks.pb.h"

namespace cluster::gateway {

// {"cpus":4,"disk":0,"gpus":0,"mem":1024,"ports":"[31000-32000]"}
void write(JsonWriter&, const Resources&);
void write(JsonWriter&, const mesos::Labels&);
void write(JsonWriter&, const mesos::CommandInfo&);
// The members of an ExecutorInfo, for an object that has further ones.
void write_members(JsonWriter&, const mesos::ExecutorInfo&);
// Writes what is reserved by role. The whole resources are in the form of the v1 API.
void put_reservations(JsonWriter&, const AgentRecord&);
void write_attributes(JsonWriter&, const std::map<std::string, std::string>& attributes);
void write(JsonWriter&, const TaskFacts&);
// Writes a member as the v1 API has it.
void put_message(JsonWriter&, std::string_view name, const mesos::Message&);

template <class Value>
void put(JsonWriter& out, std::string_view name, const Value& value) {
  out.key(name);
  write(out, value);
}

template <class Texts>
void put_texts(JsonWriter& out, std::string_view name, const Texts& texts) {
  out.key(name);
  out.open_array();
  for (const auto& text : texts) out.value(text);
  out.close_array();
}

inline void put_empty_array(JsonWriter& out, std::string_view name) {
  out.key(name);
  out.raw("[]");
}

}  // namespace cluster::gateway
