package main

func Example() {
	main()
	// Output:
	// POST /orders (server)
	//   send orders (producer)
	//     process orders (consumer)
	//       write the bill (internal)
	//       commit orders (client)
}
