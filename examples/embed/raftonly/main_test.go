package main

func Example() {
	main()
	// Output:
	// one
	// one two
	// one two three
}
