package lockfsm

import "fmt"

// Shape is the lock mode of an Acquire: Exclusive, Shared, or Seats(n) for a semaphore with n permits.
type Shape int16

// The lock modes other than a semaphore. The numbers are stored in logs and snapshots and never change.
const (
	Exclusive Shape = 0  // the holder shares the lock with nobody
	Shared    Shape = -1 // any number of shared holders hold the lock together, under one token
)

// Seats returns the shape of a semaphore with at most n holders. Validate refuses it unless n is from 1 to MaxSeats.
func Seats(n int) Shape {
	if n < 1 || n > MaxSeats {
		return MaxSeats + 1
	}
	return Shape(n)
}

// Seats returns the number of seats of a semaphore, or zero for another shape.
func (s Shape) Seats() int { return max(0, int(s)) }

// String returns "exclusive", "shared", or the number of seats, such as "5 seats".
func (s Shape) String() string {
	switch s {
	case Exclusive:
		return "exclusive"
	case Shared:
		return "shared"
	case 1:
		return "1 seat"
	}
	return fmt.Sprintf("%d seats", int(s))
}

func (s Shape) valid() bool { return Shared <= s && s <= MaxSeats }

// Seat is the number of a permit of a semaphore, from 1. Other grants have seat zero.
type Seat uint16
