// link: cluster::client
// runs: 10000
// Reads "METHOD ARGUMENTS" as bindings and HTTP clients send them. No method is called.
// Also reads each input as the note of a receipt.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "client/json/table.hpp"
#include "client/receipt_notes.hpp"

using namespace cluster::client_json;

namespace {

std::string text_of(const Method& method, const Arguments& arguments) {
  std::string text;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string name(method.parameters[i].name);
    std::string value = encode(*method.parameters[i].type, arguments[i].get());
    // Two records of options may have this key. It is given once, and read into the first.
    constexpr std::string_view empty_key = R"("idempotency_key":"",)";
    const std::size_t at = value.find(empty_key);
    if (at != std::string::npos && text.find(R"("idempotency_key":)") != std::string::npos) {
      value.erase(at, empty_key.size());
    }
    if (i > 0) text += ',';
    text += name.empty() ? value.substr(1, value.size() - 2) : "\"" + name + "\":" + value;
  }
  return "{" + text + "}";
}

void read_as_note(const cluster::Bytes& note) {
  const auto lines = cluster::calls::lines_of_note(note);
  const auto id = cluster::calls::noted_id(note, "web");
  CLUSTER_CHECK(!id || (lines && std::ranges::count(*lines, *id) != 0),
                "an id is one of the lines");
  std::vector<cluster::VolumeMoveInfo> records;
  const auto read = cluster::calls::read_note(note, records);
  CLUSTER_CHECK(read ? records.size() == lines->size() : !read.error().context.empty(),
                "each line is a record, or the error says why not");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  read_as_note(cluster::Bytes(text));
  const auto method = std::ranges::find(methods(), text.substr(0, text.find(' ')), &Method::name);
  if (method == methods().end()) return 0;
  const auto arguments = read_arguments(*method, text.substr(method->name.size()));
  if (!arguments) {
    CLUSTER_CHECK(!arguments.error().context.empty(), "a refusal says why");
    return 0;
  }
  const auto again = read_arguments(*method, text_of(*method, *arguments));
  CLUSTER_CHECK(again.has_value(), "arguments can be written and read again");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  std::vector<std::string> corpus{
      R"(submit {"spec":{"stages":[{"resources":{"cpus":0.5,"ports":"[1-9]","racks":"{a,b}"}}]}})",
      R"(logs {"name":"a","since":"2026-03-02T08:00:00Z","agent_timeout":"1m30s","tail":"5"})",
      R"(set_secret {"name":"a","value":"AP8=","expected_revision":18446744073709551615})",
      R"(add_member {"endpoint":"[::1]:5050"})"};
  for (const Method& method : methods()) {
    Arguments defaults;
    for (const Parameter& parameter : method.parameters) defaults.push_back(parameter.make());
    const std::string json = text_of(method, defaults);
    CLUSTER_CHECK(read_arguments(method, json).has_value(), "each method reads its defaults");
    corpus.push_back(std::string(method.name) + " " + json);
  }
  for (std::size_t count = 1; count < 100; count += 7) {  // The longer notes are compressed.
    corpus.emplace_back(
        cluster::calls::note_of(std::vector<cluster::VolumeMoveInfo>(count)).view());
  }
  corpus.emplace_back("web\nid-1\ndb\nid-2\n");
  return corpus;
}
