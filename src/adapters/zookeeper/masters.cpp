#include "adapters/zookeeper/masters.hpp"

#include <nlohmann/json.hpp>
#include <utility>

#include "base/text/json_text.hpp"

namespace cluster::zookeeper {

namespace {

constexpr char prefix[] = "json.info_";
constexpr std::chrono::seconds session_timeout{10};  // As Mesos has it.
constexpr std::chrono::seconds check_interval{2};

}  // namespace

Result<Endpoint> find_leader(Session& session, const std::string& path) {
  auto names = group_names(session, path, prefix);
  if (!names) return std::move(names).error();
  if (names->empty())
    return Error{Errc::no_leader, "no master is registered in ZooKeeper's " + path};
  auto node = session.read(path + "/" + names->front());
  if (!node) return std::move(node).error();
  const auto info = json_from<nlohmann::json>(node->data);
  const auto address = info.is_object() ? info.find("address") : info.end();
  if (info.is_object() && address != info.end() && address->is_object()) {
    const auto ip = address->find("ip");
    const auto port = address->find("port");
    if (ip != address->end() && ip->is_string() && port != address->end() &&
        port->is_number_unsigned() && port->get<std::uint64_t>() < 65536) {
      return Endpoint{ip->get<std::string>(), port->get<std::uint16_t>()};
    }
  }
  return Error{Errc::corrupt, "ZooKeeper's " + path + "/" + names->front() +
                                  " does not contain a master's address"};
}

Result<std::unique_ptr<MasterRegistration>> MasterRegistration::open(const std::string& url,
                                                                     std::string master_info,
                                                                     Logger log) {
  auto address = parse_address(url);
  if (!address) return std::move(address).error();
  if (auto supported = check_supported(); !supported) return std::move(supported).error();
  return std::unique_ptr<MasterRegistration>(
      new MasterRegistration(*std::move(address), std::move(master_info), std::move(log)));
}

MasterRegistration::MasterRegistration(Address address, std::string master_info, Logger log)
    : address_(std::move(address)),
      log_(std::move(log)),
      member_(address_.path, prefix, std::move(master_info)),
      thread_([this] { run(); }) {}

MasterRegistration::~MasterRegistration() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
    changed_.notify_all();
  }
  thread_.join();
}

void MasterRegistration::set_leading(bool is_leading) {
  const std::lock_guard lock(mutex_);
  has_changed_ = has_changed_ || is_leading != is_leading_;
  is_leading_ = is_leading;
  changed_.notify_all();
}

void MasterRegistration::run() {
  Session session(address_, session_timeout);
  bool was_good = true;
  std::unique_lock lock(mutex_);
  while (!is_ending_) {
    has_changed_ = false;
    const bool is_leading = is_leading_;
    lock.unlock();
    const auto updated = update(session, is_leading);
    if (!updated && was_good) {
      log_.warning("not registered in ZooKeeper", "error", updated.error().message());
    }
    was_good = updated.has_value();
    lock.lock();
    changed_.wait_for(lock, check_interval, [this] { return has_changed_ || is_ending_; });
  }
}

Result<void> MasterRegistration::update(Session& session, bool is_leading) {
  const std::string before = member_.name();
  auto names = member_.join(session);
  if (!names) return std::move(names).error();
  if (member_.name() != before) {
    log_.info("registered in ZooKeeper", "node", address_.path + "/" + member_.name());
  }
  if (!is_leading) return {};
  for (const auto& name : *names) {
    if (name >= member_.name()) break;
    auto erased = session.erase(address_.path + "/" + name);
    if (!erased && erased.error().code != Errc::not_found) return erased;
  }
  return {};
}

}  // namespace cluster::zookeeper
