// Converts the documents of pools, pool files and the messages of provider programs.
#include <utility>

#include "api/model/pool.hpp"
#include "base/field_json.hpp"
#include "cluster/text.hpp"

namespace cluster {

template <class Record>
std::string encode_pool_document(const Record& record) {
  return fields::text_with_newer(record);
}

template <class Record>
Result<Record> parse_pool_document(std::string_view json) {
  auto record = fields::read_with_newer<Record>(json, "the pool's data");
  if (record && record->newer.empty()) return record;
  return Error{Errc::failed, "a newer version manages this pool; start all masters with it"};
}

template std::string encode_pool_document(const PoolRecord&);
template std::string encode_pool_document(const PoolStatusRecord&);
template std::string encode_pool_document(const PoolMachineRecord&);
template Result<PoolRecord> parse_pool_document(std::string_view);
template Result<PoolStatusRecord> parse_pool_document(std::string_view);
template Result<PoolMachineRecord> parse_pool_document(std::string_view);

Result<PoolSpec> parse_pool_json(std::string_view json) {
  const auto object = fields::parse_object(json, "the pool's settings");
  if (!object) return object.error();
  PoolSpec pool;
  fields::Reader reader("key");
  reader.read(*object, pool);
  std::string problem =
      reader.problem.empty() ? problem_of(pool) : reader.place + ": " + reader.problem;
  if (problem.empty()) return pool;
  return Error{Errc::invalid_argument, std::move(problem)};
}

std::string encode_provider_input(const MachineRequest& request) {
  fields::Json object = fields::Json::object();
  for (const ShapeMember& member : shape_of<MachineRequest>().members)
    object[std::string(member.key())] = fields::json_of(*member.shape, member.in(&request));
  return printed(object) + "\n";
}

Result<ProviderOutput> parse_provider_output(std::string_view verb, std::string_view json) {
  const auto wrong = [&](const std::string& what) {
    return Error{Errc::protocol, "the output of `" + std::string(verb) + "`: " + what};
  };
  const auto object =
      fields::parse_object(without_spaces(json).empty() ? "{}" : json, "its fields");
  if (!object) return wrong(object.error().context);
  ProviderOutput output;
  fields::Reader reader("field", fields::Unknown::ignore);
  reader.read(*object, output);
  if (!reader.problem.empty()) return wrong(reader.place + ": " + reader.problem);
  if (const std::string& provider_code = output.error; !provider_code.empty()) {
    Error error{Errc::failed, output.message.empty() ? provider_code : output.message};
    if (provider_code == "sold_out") error.code = Errc::insufficient;
    if (provider_code == "throttled") error.code = Errc::overloaded;
    if (provider_code == "rejected") error.code = Errc::invalid_argument;
    return error;
  }
  // A program that prints nothing must not appear to have no machines.
  if (verb == "list" && !object->contains("machines")) return wrong("machines is missing");
  if (verb == "create" && output.provider_id.empty()) return wrong("provider_id is missing");
  for (ProvidedMachine& one : std::exchange(output.ended, {}))
    output.machines.emplace_back(std::move(one)).has_ended = true;
  for (const ProvidedMachine& one : output.machines) {
    if (one.machine.empty() || one.provider_id.empty())
      return wrong("each of machines needs machine and provider_id");
  }
  return output;
}

}  // namespace cluster
