#include "master/controllers/services/scaling_sources.hpp"

#include "sim/process.hpp"
#include "tests/catch.hpp"

namespace cluster::services {
namespace {

using std::chrono::seconds;

// Serves pages by their addresses, and measures at a simulated process.
struct Pages {
  sim::World world{1};
  sim::Network network{world};
  sim::Process host{world, network, {.id = sim::ProcessId(1)}};
  std::map<std::string, HttpAnswer> pages;
  std::vector<std::string> asked;
  std::shared_ptr<GrowthRates> rates = std::make_shared<GrowthRates>();
  admin::Client agents{host, {}};
  ScalingSources sources{host,
                         [this](HttpRequest question, auto done) {
                           asked.push_back(question.url);
                           host.post([this, url = question.url, done = std::move(done)] {
                             const auto page = pages.find(url);
                             if (page != pages.end()) return done(page->second);
                             done(Error{Errc::unreachable, "connection refused"});
                           });
                         },
                         "token",
                         [this](admin::Envelope request, auto done) {
                           agents.send(std::move(request)).then(std::move(done));
                         }};

  ~Pages() { world.end(); }

  std::vector<ScalingSample> measure(const std::vector<ScalingRule>& rules,
                                     const std::vector<MeasuredInstance>& instances) {
    std::vector<ScalingSample> samples;
    int calls = 0;
    sources.measure({.rules = rules}, instances, rates, [&](std::vector<ScalingSample> result) {
      samples = std::move(result);
      ++calls;
    });
    const Time end = world.now() + seconds(10);
    while (world.step(end)) {
    }
    CHECK(calls == 1);
    return samples;
  }
};

MeasuredInstance instance(const std::string& name, std::uint64_t port) {
  MeasuredInstance one{
      .task = TaskId(name), .agent = {"10.0.0.1", 5051}, .port_names = {"http", "admin"}};
  one.resources.set("ports", Ranges{{port, port + 1}, {port + 10, port + 11}});
  return one;
}

TEST_CASE("a metric of the instances is summed over those that answer", "[services][scaling]") {
  Pages web;
  web.pages["http://10.0.0.1:31010/metrics"] = {200, "busy 3\n"};
  web.pages["http://10.0.0.1:31110/metrics"] = {200, "busy 4\n"};
  const ScalingRule rule{.metric = ScalingMetric::service, .query = "busy", .port = "admin"};

  const auto samples =
      web.measure({rule}, {instance("a", 31000), instance("b", 31100), instance("c", 31200)});

  CHECK(samples[0].value == 7);
  CHECK(samples[0].instances == 2);
  CHECK(samples[0].problem.empty());
  CHECK(web.measure({rule}, {instance("c", 31200)})[0].problem == "connection refused");
  CHECK(web.measure({rule}, {})[0].problem.empty());
}

TEST_CASE("a rate needs two measurements, and survives a restart", "[services][scaling]") {
  Pages web;
  HttpAnswer& page = web.pages["http://10.0.0.1:31000/m"];
  const ScalingRule rule{
      .metric = ScalingMetric::service, .query = "total", .is_rate = true, .path = "m"};
  const auto measure = [&](const char* text) {
    page = {200, text};
    return web.measure({rule}, {instance("a", 31000)})[0];
  };

  CHECK(measure("total 1000\n").instances == 0);
  CHECK(measure("total 1500\n").value == Approx(50).epsilon(0.01));  // After ten seconds.
  CHECK(measure("total 200\n").value == Approx(20).epsilon(0.01));
}

TEST_CASE("pages and queries give one value", "[services][scaling]") {
  Pages web;
  web.pages["http://proxy/metrics"] = {200, "queue{service=\"web\"} 12\nqueue{service=\"db\"} 1\n"};
  web.pages["http://prometheus/api/v1/query?query=up"] = {
      200, R"({"status":"success","data":{"resultType":"vector","result":[{"value":[1,"5"]}]}})"};
  const std::vector<ScalingRule> rules{
      {.metric = ScalingMetric::service,
       .query = "queue{service=\"web\"}",
       .url = "http://proxy/metrics"},
      {.metric = ScalingMetric::prometheus, .query = "up", .url = "http://prometheus"},
      {.metric = ScalingMetric::schedule, .cron = "0 0 * * *"}};

  auto samples = web.measure(rules, {});
  CHECK(samples[0].value == 12);
  CHECK(samples[1].value == 5);
  CHECK(samples[1].instances == 1);

  web.pages["http://proxy/metrics"].status = 503;
  web.pages["http://prometheus/api/v1/query?query=up"] = {
      400, R"({"status":"error","error":"parse error"})"};
  samples = web.measure(rules, {});
  CHECK(samples[0].problem == "the response has status 503");
  CHECK(samples[1].problem == "Prometheus refuses the query: parse error");
}

TEST_CASE("of many instances only some are asked", "[services][scaling]") {
  Pages web;
  std::vector<MeasuredInstance> instances;
  for (std::uint64_t i = 0; i < 1000; ++i) {
    instances.push_back(instance("t" + std::to_string(i), 31000 + i * 20));
    web.pages["http://10.0.0.1:" + std::to_string(31000 + i * 20) + "/metrics"] = {200, "busy 2"};
  }

  const auto samples =
      web.measure({{.metric = ScalingMetric::service, .query = "busy"}}, instances);

  CHECK(web.asked.size() == 200);
  CHECK(samples[0].value == Approx(2000));
  CHECK(samples[0].instances == 1000);
}

}  // namespace
}  // namespace cluster::services
