using System.Text;
using GrainDb.Engine.Queries;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Simulation.Requests;

namespace GrainDb.Simulation.Queries;

/// <summary>The keys and indexes of a run, and what its clients have learned.</summary>
internal sealed class QueriedKeys
{
    public const string Json = "application/json";

    public static readonly string Keyspace = RequestHistory.Keyspace.Name;

    /// <summary>
    /// Most have the prefix and the suffix that an index can have. The longest gives the longest entries.
    /// </summary>
    public static readonly byte[][] Keys =
    [
        .. "a/s b/t h/s h1/s h2/t h3/s h4/s h5/s h6/s hh/s i/s q/s r/t z/s"
            .Split(' ')
            .Append($"h7{new string('x', KeyLimits.MaxKeyBytes - 4)}/s")
            .Order(StringComparer.Ordinal)
            .Select(Bytes),
    ];

    private readonly Random _random;
    private readonly string[][] _fields;

    public QueriedKeys(Random random, bool drawsUnset = false, bool isLenient = false)
    {
        (_random, Draw) = (random, new(random, isLenient) { DrawsUnset = drawsUnset });
        _fields =
        [
            [Draw.Field(random.Next(2) == 0)],
            [.. Enumerable.Range(0, random.Next(1, 3)).Select(_ => Draw.Field(isList: false))],
        ];
        Indexes =
        [
            .. _fields.Select(
                (fields, number) =>
                    new IndexDefinition(
                        $"index{number}",
                        Bytes(Draw.Any("", "", "h")),
                        Bytes(Draw.Any("", "", "/s")),
                        $"[{{{string.Join("},{", fields.Select(each => Draw.Vary(each, Draw.Dialect())))}}}]"
                    )
            ),
        ];
    }

    public RandomQueries Draw { get; }

    /// <summary>Whether orders get ranks. They would move the named seeds.</summary>
    public bool DrawsRanks { get; init; }

    /// <summary>Whether some queries have the condition of one index, and the order of the other.</summary>
    public bool SpansIndexes { get; init; }

    public IndexDefinition[] Indexes { get; }

    /// <summary>For each key, its highest version that a client was told.</summary>
    public Timestamp[] Acknowledged { get; } = new Timestamp[Keys.Length];

    public List<AnsweredQuery> Answers { get; } = [];

    public List<AnsweredDeletion> Deletions { get; } = [];

    /// <summary>How many steps the deletions have begun.</summary>
    public ulong DeletionSteps { get; set; }

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>Most fit an index. Beside lenient queries, some are those of a client of 0.7.0.</summary>
    public QueryRequest DrawQuery()
    {
        var query = SpansIndexes && _random.Next(3) == 0 ? DrawForBoth() : DrawForOne();
        return query.IsTyped && _random.Next(4) == 0 ? ParsedQuery.Of(query).Request with { IsTyped = false } : query;
    }

    /// <summary>Every index covers these keys.</summary>
    private QueryRequest DrawForBoth()
    {
        var (dialect, direction) = (Draw.Dialect(), Draw.Any("true", "false"));
        var orderings = _fields[1].Select(each => $"{{{Draw.Vary(each, dialect)},\"descending\":{direction}}}");
        var choices = Enumerable
            .Range(0, 3)
            .Select(_ => Draw.Comparison(Draw.Vary(_fields[0][0], dialect), isEqual: true));
        return DrawForOne() with
        {
            Prefix = Bytes("h"),
            Suffix = Bytes("/s"),
            Where = Bytes($"{{\"or\":[{string.Join(',', choices)}]}}"),
            OrderBy = Bytes($"[{string.Join(',', orderings)}]"),
            GroupBy = null,
            Sum = null,
            Limit = Draw.Any(1, 2),
            CountOnly = false,
        };
    }

    private QueryRequest DrawForOne()
    {
        var number = _random.Next(Indexes.Length);
        var (index, fields) = (Indexes[number], _fields[number]);
        var isList = fields[0].Contains("[*]", StringComparison.Ordinal);
        var (isOrdered, dialect) = (_random.Next(2) == 0, Draw.Dialect());
        var isGrouped = !isOrdered && _random.Next(4) == 0;
        string[] order =
            isList || _random.Next(4) == 0
                ? [Draw.Field(isList: false), Draw.Field(isList: false)]
                : Draw.Any(fields, fields[^1..]);
        var orderings = order.Select(each =>
            $"{{{Draw.Vary(each, dialect)},\"descending\":{Draw.Any("true", "false")}"
            + $"{(DrawsRanks ? Draw.Any("", Draw.Ranks(each)) : "")}}}"
        );
        var parts = fields
            .Select((each, place) => Compare(each, isEqual: place < fields.Length - 1 || isList))
            .SkipLast(Draw.Any(0, 0, 1))
            .ToList();
        if (_random.Next(3) == 0)
            parts.Add(Draw.Condition(depth: 2));
        return new(Keyspace)
        {
            Prefix = Draw.Any(index.Prefix, index.Prefix, Bytes("h")),
            Suffix = Draw.Any(index.Suffix, index.Suffix, Bytes("/s")),
            Where = Bytes($"{{\"and\":[{string.Join(',', parts)}]}}"),
            OrderBy = isOrdered ? Bytes($"[{string.Join(',', orderings)}]") : null,
            GroupBy = isGrouped ? Bytes($"{{{Draw.Vary(order[0], dialect)}}}") : null,
            Sum = isGrouped ? Bytes("""{"path":"$.b"}""") : null,
            IsTyped = Draw.IsLenient,
            Limit = Draw.Any(1, 3, 100),
            KeysOnly = _random.Next(5) == 0,
            CountOnly = isGrouped || (!isOrdered && _random.Next(5) == 0),
            Consistency = _random.Next(8) switch
            {
                0 => new(ReadLevel.Eventual, default, default, LocalOnly: false),
                1 => new(ReadLevel.Session, default, Acknowledged.Max(), LocalOnly: false),
                _ => ReadConsistency.Linearizable,
            },
        };

        string Compare(string field, bool isEqual) =>
            _random.Next(6) == 0
                ? $"{{\"or\":[{Compare(field, isEqual)},{Compare(field, isEqual)}]}}"
                : Draw.Comparison(Draw.Vary(field, dialect), isEqual);
    }
}

/// <summary>All pages of a query, and <see cref="QueriedKeys.Acknowledged"/> when it began.</summary>
internal sealed record AnsweredQuery(QueryRequest Query, Timestamp[] Acknowledged, List<QueryResult> Pages);
