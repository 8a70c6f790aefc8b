// The machine types of all pools, and requests for them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "master/controllers/pools/fleet.hpp"
#include "master/controllers/pools/forecast.hpp"
#include "master/controllers/pools/packer.hpp"

namespace cluster::pools {

// A machine's reason begins with this if a consolidation has left its instances without a place.
// Consolidating that machine could repeat the mistake without end.
inline constexpr const char* reason_displaced = "a failed consolidation: ";

// Returns the agent that a new machine of this type would have.
Offer expected_offer(const Workload&, const PoolSpec&, const PoolMachineType&,
                     const PoolTypeStatus& learned);

class Market {
 public:
  explicit Market(const Step&);

  const std::vector<Offer>& offers() const { return available_; }
  // Returns null if the pool no longer has the machine's type.
  const Offer* offer_of(const Machine&) const;
  bool is_available(const Offer*) const;
  Slots slots() const;
  void request(const Offer&, std::string reason);

 private:
  const Step& step_;
  std::vector<Offer> available_;
  std::vector<Offer> others_;
  std::uint64_t number_ = 0;  // That of the latest machine.
};

// consolidation.cpp: cordons the machines that have been spare for long enough.
void give_up_spare_machines(const Step&, Market&, Forecast&);

}  // namespace cluster::pools
