using System.Text;
using GrainDb.Engine.Ring;

namespace GrainDb.Engine.Tests.Ring;

/// <summary>docs/ring.md shows the example below and what it prints.</summary>
public sealed class RingExampleTests
{
    [Fact]
    public void The_page_shows_the_example_and_what_it_prints()
    {
        var source = File.ReadAllText(
            Path.Combine(Repository.Root, "test", "Engine.Tests", "Cluster", "Ring", "RingExampleTests.cs")
        );
        const string Begin = "// The example:\n";
        var example = source[
            (source.LastIndexOf(Begin, StringComparison.Ordinal) + Begin.Length)..source.LastIndexOf(
                "        // End",
                StringComparison.Ordinal
            )
        ];
        Example();

        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "ring.md"));
        Assert.Contains(
            $"\n\n{example.Replace("\n        ", "\n", StringComparison.Ordinal).Trim()}\n```",
            page,
            StringComparison.Ordinal
        );
        Assert.Contains($"```text\n{Console.Printed}```", page, StringComparison.Ordinal);
    }

    private static void Example()
    {
        // The example:
        HashRing ring = new(1, [new("berlin", 1), new("lagos", 1), new("quito", 2)]);
        Console.WriteLine(string.Join(", ", ring.GetNodes("cart:42"u8, n: 2)));

        RingChange change = new(
            Add: [new("seoul", 1)],
            Remove: ["lagos"],
            Weights: new Dictionary<string, double> { ["berlin"] = 2 }
        );
        HashRing after = change.ApplyTo(ring);
        Console.WriteLine($"{RingDiff.Compare(ring, after, n: 2).Primaries:0%} of the keys would get another primary");

        IEnumerable<byte[]> keys = Enumerable.Range(0, 100_000).Select(i => Encoding.UTF8.GetBytes($"cart:{i}"));
        foreach (var node in after.Distribution(keys, n: 2).Nodes)
            Console.WriteLine($"{node.Node}: {node.Primaries} keys, {node.Expected:0} by weight");

        // End
    }

    private static class Console
    {
        private static readonly StringBuilder Lines = new();

        public static string Printed => Lines.ToString();

        public static void WriteLine(string line) => Lines.Append(line).Append('\n');
    }
}
