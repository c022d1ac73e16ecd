/*
 * time_units.h - units of time, in nanoseconds.
 */
#ifndef RAFTCTL_LIB_BASE_TIME_UNITS_H
#define RAFTCTL_LIB_BASE_TIME_UNITS_H

#include <stdint.h>

constexpr uint64_t MS_NS = 1000000;
constexpr uint64_t SECOND_NS = 1000 * MS_NS;

#endif
