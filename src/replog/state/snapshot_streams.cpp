#include "replog/state/snapshot_streams.hpp"

#include <utility>

#include "replog/state/guarded_call.hpp"

namespace cluster::replog {
namespace {

// Bytes written at once before others have their turn.
constexpr std::size_t write_bytes_max = 256u << 10;

Result<void> await_turn(const SnapshotAccess& access) {
  if (access.is_cancelled) return Error{Errc::closed, "the log was closed"};
  if (access.yields) access.shelf.do_short_work();
  return {};
}

class PoliteWriter final : public SnapshotWriter {
 public:
  PoliteWriter(SnapshotWriter& writer, SnapshotAccess access) : writer_(writer), access_(access) {}

  Result<void> write(ByteView bytes) override {
    do {
      const ByteView part = bytes.substr(0, write_bytes_max);
      if (status_) status_ = await_turn(access_);
      if (status_) status_ = writer_.write(part);
      bytes.remove_prefix(part.size());
    } while (status_ && !bytes.empty());
    return status_;
  }
  const Result<void>& status() const { return status_; }

 private:
  SnapshotWriter& writer_;
  SnapshotAccess access_;
  Result<void> status_;
};

class PoliteReader final : public SnapshotReader {
 public:
  PoliteReader(SnapshotReader& reader, SnapshotAccess access) : reader_(reader), access_(access) {}

  Result<Bytes> read(std::size_t bytes_max) override {
    if (status_) status_ = await_turn(access_);
    if (!status_) return status_.error();
    auto part = reader_.read(bytes_max);
    if (!part) status_ = part.error();
    return part;
  }
  const Result<void>& status() const { return status_; }

 private:
  SnapshotReader& reader_;
  SnapshotAccess access_;
  Result<void> status_;
};

}  // namespace

Result<void> run_snapshot_job(SnapshotAccess access, const SnapshotHead& head, SnapshotJob job,
                              SnapshotWriter& to) {
  PoliteWriter writer(to, access);
  auto written = write_snapshot_head(writer, head);
  if (written) written = guarded_call([&] { return job(writer); });
  job = nullptr;  // Releases what the job holds before the file is finished.
  return written ? writer.status() : written;
}

Result<SnapshotOffered> write_state_snapshot(SnapshotAccess access, const SnapshotOffered& about,
                                             const SnapshotHead& head, SnapshotJob job) {
  auto sink = access.shelf.create(about, 0);
  if (!sink) return std::move(sink).error();
  auto written = run_snapshot_job(access, head, std::move(job), **sink);
  if (!written) return std::move(written).error();
  return (*sink)->finish();
}

Result<void> read_state_snapshot(
    SnapshotAccess access, std::uint64_t id,
    const std::function<Result<void>(const SnapshotHead&, SnapshotReader&)>& use) {
  auto file = access.shelf.files().open(id);
  if (!file) return std::move(file).error();
  auto head = read_snapshot_head(**file);
  if (!head) return std::move(head).error();
  if (head->content == SnapshotHead::Content::none) file = access.shelf.files().open(id);
  if (!file) return std::move(file).error();
  PoliteReader reader(**file, access);
  auto used = guarded_call([&] { return use(*head, reader); });
  return used ? reader.status() : used;
}

}  // namespace cluster::replog
