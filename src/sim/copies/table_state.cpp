#include "sim/copies/table_state.hpp"

#include <vector>

#include "base/bytes/byte_codec.hpp"

namespace cluster::sim {

Result<Bytes> TableState::apply(const Entry& entry) {
  auto done = is_verified_ ? Result<void>{} : verify();
  sum_ = sum_ * 31 + entry.position.value();
  if (const std::string name(entry.data.view()); done && name != "+") {
    tables_[name] = entry.position.value();
    done = put(data_ + "/tables/" + name, table(entry.position.value()));
  }
  if (!done) return std::move(done).error();
  return Bytes{};
}

Result<SnapshotJob> TableState::begin_snapshot() {
  views += 1;
  std::vector<Bytes> fields;
  const auto entries = tree_.list(data_).value();
  for (const replog::TreeEntry& entry : entries) {
    if (entry.name.ends_with('/')) continue;
    fields.emplace_back(ByteView(entry.name));
    fields.push_back(tree_.read(data_ + '/' + entry.name, 0, entry.size).value());
  }
  return SnapshotJob([this, fields](SnapshotWriter& to) -> Result<void> {
    for (const Bytes& field : fields) {
      ByteWriter size;
      size.fixed(field.size());
      auto written = to.write(size.view());
      if (written) written = to.write(field.view());
      if (!written) return written;
    }
    return fails_views ? Error{Errc::storage, "cannot read a table"} : Result<void>{};
  });
}

Result<void> TableState::restore(SnapshotReader& from) {
  const std::string target = options_.is_careless ? data_ : data_ + ".new";
  const auto field = [&] {
    auto size = from.read(8);
    return size ? from.read(ByteReader(size->view()).fixed()) : size;
  };
  auto done = tree_.remove_all(target);
  while (done) {
    const auto name = field();
    const auto bytes = field();
    if (!bytes) broken_restores += 1;
    if (!bytes && !options_.is_careless) done = bytes.error();
    if (!bytes || name->empty()) break;
    done = put(target + '/' + std::string(name->view()), bytes->view());
  }
  if (options_.is_careless) return done;
  if (done) return adopt_files(target);
  static_cast<void>(tree_.remove_all(target));
  return done;
}

Result<StateCheckpoint> TableState::checkpoint() {
  tables_.clear();
  sum_ = 0;
  is_verified_ = false;
  const auto entries = tree_.list(data_);
  if (!entries || entries->empty()) return StateCheckpoint{};
  const Bytes manifest = tree_.read(data_ + "/MANIFEST", 0, entries->front().size).value();
  ByteReader from(manifest.view());
  const StateCheckpoint stored{Position(from.number()), Bytes(from.text())};
  sum_ = from.number();
  while (!from.at_end()) {
    const std::string name(from.text());
    tables_[name] = from.number();
  }
  return stored;
}

Result<void> TableState::commit(const StateCheckpoint& reached) {
  ByteWriter to;
  to.number(reached.applied_end.value());
  to.text(reached.log_state.view());
  to.number(sum_);
  for (const auto& [name, version] : tables_) {
    to.text(name);
    to.number(version);
  }
  return put(data_ + "/MANIFEST", to.view());
}

Result<void> TableState::discard_outdated_state() {
  if (!options_.discards) return DurableState::discard_outdated_state();
  discards += 1;
  tables_.clear();
  sum_ = 0;
  return tree_.remove_all(data_);
}

Result<void> TableState::link_files(const std::string& directory) {
  views += 1;
  if (auto made = tree_.make_directories(directory + "/tables"); !made) return made;
  const auto entries = tree_.list(data_).value();
  for (const replog::TreeEntry& entry : entries) {
    if (!entry.name.ends_with('/')) link_(data_ + '/' + entry.name, directory + '/' + entry.name);
  }
  return fails_views ? Error{Errc::storage, "cannot read a table"} : Result<void>{};
}

Result<void> TableState::adopt_files(const std::string& directory) {
  auto removed = tree_.remove_all(data_);
  return removed ? tree_.rename(directory, data_) : removed;
}

Result<void> TableState::verify() {
  for (const auto& [name, version] : tables_) {
    const auto bytes = tree_.read(data_ + "/tables/" + name, 0, options_.table_bytes);
    if (!bytes || bytes->view() != table(version))
      return Error{Errc::corrupt, "table " + name + " is wrong"};
  }
  is_verified_ = true;
  return {};
}

Result<void> TableState::put(const std::string& path, ByteView bytes) {
  auto done = tree_.make_directories(path.substr(0, path.rfind('/')));
  if (done) done = tree_.remove_all(path);
  if (done) done = tree_.append(path, bytes);
  return done ? tree_.flush(path) : done;
}

std::string TableState::table(std::uint64_t version) const {
  std::string bytes = std::to_string(version) + " is the version";
  while (bytes.size() < options_.table_bytes) bytes += std::to_string(bytes.size()) + bytes;
  bytes.resize(options_.table_bytes);
  return bytes;
}

}  // namespace cluster::sim
