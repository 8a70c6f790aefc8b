// This program runs as a task and starts its own workers, without a key or an address:
//   cluster run --identity -- $PWD/workers
#include <cluster/client.hpp>
#include <iostream>

int main() try {
  auto runtime = cluster::Runtime::threads({});
  const auto client = cluster::Client::connect(runtime, {}).value();

  const auto spec = cluster::JobSpec::parse(R"job(
    name = "squares"
    array = "1-3"
    resources = "cpus:0.1;mem:32"
    shell = "echo $((CLUSTER_INPUT * CLUSTER_INPUT))"
  )job");
  const auto job = client.job_api().submit(spec.value()).get().value();
  client.job_api().wait(job).get().value();
  auto logs = client.task_api().logs(job.id);
  while (auto event = logs.next().get().value()) std::cout << event->data.view();
} catch (const cluster::Exception& error) {
  return std::cerr << error.what() << "\n", 1;
}
