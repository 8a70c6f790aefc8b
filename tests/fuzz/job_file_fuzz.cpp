// link: cluster_app
// Reads text that people write for the program. It is refused with a reason, or what was understood
// can be sent.
//
// The first byte of an input selects the kind: a job file in any encoding, the value of an option,
// a cluster's id, a history of operations, or a transaction.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/jobfile/job_file.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"
#include "cluster/setting_text.hpp"
#include "key_text.hpp"
#include "registry/keys/keys_command.hpp"
#include "sim/history_file.hpp"
#include "text.hpp"

namespace {

using namespace cluster;

// Returns true if the text was understood.
template <class T>
bool is_good(const Result<T>& read) {
  if (!read) CLUSTER_CHECK(!read.error().context.empty(), "a refusal says why");
  return read.has_value();
}

void read_job(ByteView text) {
  auto job = jobfile::parse_job(text, "a.toml");
  if (!is_good(job)) return;
  auto again = wire::decode_job_spec(wire::encode(*job).view());
  CLUSTER_CHECK(again && *again == *job, "a job can be sent");
  const auto spec = JobSpec::parse(text, {.any_service_name = true});
  if (!is_good(spec)) return;  // Its deadline has just passed.
  const auto normalized = spec->normalized();
  CLUSTER_CHECK(normalized && *normalized == *spec, "a parsed spec is complete and valid");
}

void read_values(ByteView text) {
  if (const std::size_t equals = text.find('='); equals != text.npos) {
    const SettingText setting{.key = std::string(text.substr(0, equals)),
                              .value = std::string(text.substr(equals + 1)),
                              .is_item = text.size() % 2 == 0};
    static_cast<void>(is_good(parse_setting_texts({setting})));
  }
  static_cast<void>(is_good(parse_duration(text)));
  static_cast<void>(is_good(parse_whole_number(text, 1, 9)));
  static_cast<void>(is_good(parse_size(text)));
  static_cast<void>(is_good(parse_space(text)));
  auto amount = parse_amount(text);
  if (!is_good(amount)) return;
  auto again = parse_amount(amount->to_string());
  CLUSTER_CHECK(again && *again == *amount, "an amount can be said again");
}

void read_transaction(ByteView text) {
  auto transaction = app::parse_transaction(text);
  if (!is_good(transaction)) return;
  const registry::KeyCommand command{.body = *transaction};
  auto again = registry::decode_key_command(registry::encode(command));
  // The text may contain more conditions than a transaction allows. Decoding then refuses them.
  if (again) CLUSTER_CHECK(*again == command, "a transaction can be sent");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  ByteView text(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 5) {
    case 0: read_job(text); break;
    case 1: read_values(text); break;
    case 2: static_cast<void>(is_good(parse_cluster_uid(text))); break;
    case 3: static_cast<void>(is_good(app::parse_history(text))); break;
    default: read_transaction(text); break;
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  std::vector<std::string> corpus;
  auto add = [&](char kind, std::string_view text) { corpus.push_back(kind + std::string(text)); };
  add(0,
      "name = \"web\"\nkind = \"service\"\ninstances = 3\nshell = \"run\"\ncpus = 0.2\nmem = 64\n");
  add(0,
      "name = \"b\"\n[[stages]]\nname = \"map\"\ninstances = 2\ncommand = [\"a\", \"b\"]\n"
      "env = { INPUT = \"x\" }\n[[stages]]\nname = \"r\"\nafter = [\"map\"]\ncommand = [\"c\"]\n");
  add(0,
      "shell = \"a {{ day }} {{.x}} {{day}}\"\nmem = \"{{mem}}\"\n[parameters]\nday = 2026-01-31\n"
      "mem = { default = 64, description = \"MiB\" }\n");
  add(0, "[[a.\"b.\\\"\".'c']] # '\nd.e = [{ f.g = \"\"\"h\"\"\"\", i.j = ['''k''', 1.5] }]\n");
  const std::string job = "shell = \"\xc3\xbc\"\ninstances = \"3\"\n";
  add(0, "\xef\xbb\xbf" + job);
  std::string utf16 = "\xff\xfe";
  for (char c : std::string_view("kind = 'Batch'\r\nshell = 'x'")) (utf16 += c) += '\0';
  add(0, utf16);
  add(1, "network.ports=[{ port = 80 }]");
  add(1, "1.5s");
  add(1, "0.25");
  add(1, "64MiB");
  add(2, "0123456789abcdef");
  add(3,
      "{\"type\":\"invoke\",\"client\":\"a\",\"call\":\"put\",\"key\":\"x\",\"value\":\"1\","
      "\"time\":17}\n{\"type\":\"return\",\"client\":\"a\",\"time\":19}\n");
  add(4,
      "when\n  version a = 3\n  value b != \"x y\"\nthen\n  put a 1 lease ff\nelse\n  range c/\n");
  return corpus;
}
