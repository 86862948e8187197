# The design that DistributedChat continues, unsigned and in memory. Every node holds the room in a GenServer, and the
# writer's one casts each line to all others.
defmodule Room do
  use GenServer

  def init(nil), do: {:ok, {0, []}}

  def handle_cast({:post, text}, room) do
    GenServer.abcast(Node.list(), Room, {:keep, text})
    handle_cast({:keep, text}, room)
  end

  def handle_cast({:keep, text}, {count, texts}), do: {:noreply, {count + 1, [text | texts]}}

  def handle_call(:count, _from, {count, _} = room), do: {:reply, count, room}
end

{:ok, _} = GenServer.start_link(Room, nil, name: Room)

case System.argv() do
  [] ->
    IO.puts("ready")
    IO.read(:stdio, :line)

  # The writer prints after how many microseconds all nodes have all lines of the file.
  [file | others] ->
    others = Enum.map(others, &String.to_atom/1)
    true = Enum.all?(others, &Node.connect/1)
    lines = file |> File.read!() |> String.split("\n", trim: true) |> Enum.map(&:binary.copy/1)
    total = length(lines)
    has_all = fn node -> GenServer.call({Room, node}, :count, :infinity) == total end

    {time, :ok} =
      :timer.tc(fn ->
        Enum.each(lines, &GenServer.cast(Room, {:post, &1}))
        Enum.each(others, fn node -> Enum.find(Stream.interval(2), fn _ -> has_all.(node) end) end)
      end)

    IO.puts(time)
end
