// An earlier header: its declarations have moved.
#pragma once

#include "api/model/reservations.hpp"
