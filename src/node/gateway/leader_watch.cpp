#include "node/gateway/leader_watch.hpp"

#include <utility>

#include "cluster/text.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration look_interval = std::chrono::milliseconds(250);

}  // namespace

std::optional<HttpResponse> redirect(const LeaderNews& news, const std::string& target) {
  if (news.is_self) return std::nullopt;
  if (!news.leader) {
    HttpResponse later = refusal(503, "No leader elected");
    later.headers.emplace_back("Retry-After", "1");  // The request has had no effect.
    return later;
  }
  HttpResponse elsewhere{.status = 307};
  elsewhere.headers.emplace_back("Location",
                                 news.other_scheme + "//" + to_string(*news.leader) + target);
  return elsewhere;
}

LeaderWatch::LeaderWatch(const MasterParts& parts, const Endpoint& own, bool has_open_host,
                         Observer observer)
    : parts_(parts),
      own_(own),
      has_open_host_(has_open_host),
      observer_(std::move(observer)),
      alarm_(parts.host.make_alarm([this] { look(); })) {
  observer_(news_);
  parts_.operators.set_http(to_string(own));
  parts_.operators.on_http([this] { look(); });
  parts_.master.on_leading(lifeline_.guard([this](bool) { look(); }));
  parts_.registry.subscribe(lifeline_.guard([this](Position, const std::vector<ClusterEvent>&) {
    if (news_.has_no_grants != has_no_grants()) look();
  }));
  parts_.operators.after_start(lifeline_.guard([this] {
    is_starting_ = false;
    look();
  }));
  look();
}

LeaderWatch::~LeaderWatch() {
  parts_.operators.on_http(nullptr);
  parts_.operators.set_http("");
}

bool LeaderWatch::has_no_grants() const {
  return !is_starting_ && parts_.registry.state().grants().empty();
}

// The log does not report a new leader, so it is asked.
void LeaderWatch::look() {
  const Leadership now = parts_.log.leadership();
  LeaderNews news{
      .is_self = parts_.master.is_leading(), .leader = {}, .has_no_grants = has_no_grants()};
  for (const Peer& member : parts_.master.members()) {
    if (member.id == parts_.log.self()) {
      if (has_open_host_ && !is_loopback(member.endpoint))
        parts_.operators.set_http(to_string(Endpoint{member.endpoint.host, own_.port}));
      continue;
    }
    if (auto http = parse_endpoint(parts_.operators.http_of(member.id))) {
      news.others.push_back(*std::move(http));
    }
  }
  if (!news.is_self && !now.is_self && now.leader) {
    if (auto http = parse_endpoint(parts_.operators.http_of(now.leader))) news.leader = *http;
    const bool is_https = parts_.operators.is_https(now.leader);
    if (news.leader && is_https != parts_.operators.is_https(parts_.log.self()))
      news.other_scheme = is_https ? "https:" : "http:";
  }
  if (news != news_) {
    news_ = std::move(news);
    observer_(news_);
  }
  alarm_->set(parts_.host.now() + look_interval);
}

}  // namespace cluster::gateway
