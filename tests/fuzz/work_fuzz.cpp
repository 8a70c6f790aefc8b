// link: cluster::work
// Reads arbitrary rows under "work/". They are refused or can be written again, and neither the
// coordinator nor the members fail on them.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "registry/work/coordinator.hpp"
#include "registry/work/holder.hpp"
#include "tests/unit/work/rows.hpp"

namespace {

using namespace cluster;

template <class Decode>
void run_row(ByteView bytes, Decode decode) {
  auto row = decode(bytes);
  if (!row) return;
  auto again = decode(work::encode(*row).view());
  CLUSTER_CHECK(again && *again == *row, "what is read can be written again");
}

// Runs rows. Each is preceded by a byte for its key and one for its length.
void run_rows(ByteView rows) {
  const LeaseId self(1);
  const std::string keys[] = {work::member_key(self), work::member_key(LeaseId(2)),
                              work::spec_key("a"), work::table_key("a"),
                              work::report_key(self, "a")};
  work::View view;
  work::Coordinator coordinator;
  work::Holder holder(true);
  std::uint64_t revision = 0;
  while (rows.size() >= 2) {
    const auto which = static_cast<unsigned char>(rows[0]) % std::size(keys);
    const std::size_t size =
        std::min<std::size_t>(static_cast<unsigned char>(rows[1]), rows.size() - 2);
    const Revision now(++revision);
    view.put(
        {.key = keys[which], .value = Bytes(rows.substr(2, size)), .created = now, .modified = now},
        Logger());
    view.reach(now);
    rows.remove_prefix(2 + size);
    coordinator.decide(Time(Duration(revision)), view);
    const work::KindView* kind = view.kind("a");
    work::Holder::Actions actions;
    if (kind) holder.follow(Time(Duration(revision)), view, *kind, self, actions);
  }
}

std::string row(char which, const Bytes& value) {
  return {std::string(1, which) + static_cast<char>(value.size()) + std::string(value.view())};
}

void run_versions(ByteView bytes) {
  const auto versions = work::decode_versions(bytes);
  if (versions &&
      work::decode_versions(work::encode_versions(*versions).view()).value() != *versions)
    std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  ByteView bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 7) {
    case 0: run_row(bytes, work::decode_member); break;
    case 1: run_row(bytes, work::decode_spec); break;
    case 2: run_row(bytes, work::decode_table); break;
    case 3: run_row(bytes, work::decode_report); break;
    case 5: run_row(bytes, work::decode_contact); break;
    case 6: run_versions(bytes); break;
    default: run_rows(bytes);
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  Random random(3);
  std::vector<std::string> corpus;
  auto spec = test::make_spec();
  spec.count = 9;
  for (int i = 0; i < 4; ++i) {
    const Bytes table = work::encode(test::make_table(random));
    const Bytes report = work::encode(test::make_report(random));
    corpus.push_back('\0' + std::string(work::encode(test::make_member()).view()));
    corpus.push_back('\1' + std::string(work::encode(spec).view()));
    corpus.push_back('\2' + std::string(table.view()));
    corpus.push_back('\3' + std::string(report.view()));
    auto member = test::make_member();
    member.kinds = {"a"};
    member.is_leaving = i % 2 == 1;
    corpus.push_back('\4' + row(0, work::encode(member)) + row(2, work::encode(spec)) +
                     row(3, work::encode(work::Table{.rows = std::vector<work::Row>(4)})) +
                     row(4, work::encode(work::Report{.seen = Revision(9)})));
  }
  corpus.push_back(
      '\5' +
      std::string(work::encode(work::Contact{work::CopyId(7), NodeId(2), {"a", 1}, 3}).view()));
  corpus.push_back('\6' + std::string(work::encode_versions({0, 2, 300}).view()));
  return corpus;
}
