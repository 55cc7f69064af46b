using static GrainDb.Simulation.Claims.CallerWork;

namespace GrainDb.Simulation.Claims;

/// <summary>
/// Unequal callers on the same keys. The simulator and the benchmark run each mix with claims and without, and both
/// judge it by <see cref="FindWorseOff"/>.
/// </summary>
internal sealed record CallerMix(string Name, params CallerKind[] Kinds)
{
    public static readonly string[] Keyspaces = ["accounts", "stock"];

    /// <summary>A kind has its fair share of a key if it gets so much of what equal turns would give it.</summary>
    private const double FairShare = 0.75;

    /// <summary>So many commits more or fewer are chance.</summary>
    private const int Chance = 3;

    private static readonly MixKey Account = new("accounts", "busy");
    private static readonly MixKey Stock = new("stock", "busy");
    private static readonly CallerKind Counters = new("counters", 8, Count, Stock);

    private static readonly CallerKind Impatient = new("impatient", 1, Count, Stock)
    {
        Wait = Milliseconds(35),
        Pause = Milliseconds(20),
        Patience = Milliseconds(500),
        MustKeepRate = true,
    };

    public static CallerMix[] All { get; } =
    [
        new("updates", Counters with { Callers = 16 }, new("updates", 4, Update, Stock)),
        new("only-updates", new CallerKind("updates", 12, Update, Stock) { MustKeepRate = true }),
        new(
            "price",
            new("readers", 40, Order, Stock) { Wait = Milliseconds(100), MustKeepRate = true },
            new("puts", 1, Put, Stock) { Pause = Milliseconds(1000), MustKeepRate = true }
        ),
        new(
            "readers",
            Counters with
            {
                MustKeepRate = true,
            },
            new("readers", 12, Order, Stock) { Wait = Milliseconds(100) }
        ),
        new("slow", Counters with { MustKeepRate = true }, new("slow", 3, Count, Stock) { Wait = Milliseconds(200) }),
        new(
            "too-slow",
            Counters with
            {
                MustKeepRate = true,
            },
            new("too-slow", 1, Count, Stock) { Wait = Milliseconds(1500), MayStarve = true },
            new("named", 1, Count, Stock)
            {
                Wait = Milliseconds(1500),
                MayStarve = true,
                NamesKeys = true,
            }
        ),
        new("named", Counters, Counters with { Name = "named", NamesKeys = true, Wait = Milliseconds(10) }),
        new(
            "named-slow",
            Counters with
            {
                MustKeepRate = true,
            },
            new("slow", 3, Count, Stock) { Wait = Milliseconds(200), NamesKeys = true }
        ),
        new("cancelled", Impatient),
        new("named-cancelled", Impatient with { NamesKeys = true }),
        new("pool-cancelled", Impatient) { Connections = 8 },
        new(
            "after-overload",
            Impatient with
            {
                Pause = Milliseconds(5),
                During = (0, 0.5),
            },
            Counters with
            {
                During = (0.5, 1),
                MustKeepRate = true,
            }
        ),
        new("own-keys", Counters, Counters with { Name = "with-own", OwnKeyIn = "accounts", Wait = Milliseconds(10) }),
        new(
            "two-keyspaces",
            Counters,
            new("accounts", 8, Count, Account),
            new("both", 4, Count, Account, Stock) { Wait = Milliseconds(10) }
        ),
        new(
            "long-queue",
            Counters with
            {
                Callers = 50,
            },
            new("accounts", 8, Count, Account) { MustKeepRate = true },
            new("both", 1, Count, Account, Stock)
        ),
        new(
            "slow-neighbour",
            new("slow", 2, Count, Stock) { Wait = Milliseconds(800) },
            new("accounts", 8, Count, Account) { MustKeepRate = true },
            new("both", 1, Count, Account, Stock)
        ),
        new(
            "puts",
            Counters,
            new("waiting", 4, Count, Stock) { Wait = Milliseconds(10) },
            new("puts", 1, Put, Stock) { Pause = Milliseconds(50), MustKeepRate = true }
        ),
        new(
            "small-pool",
            Counters with
            {
                Callers = 32,
                MustKeepRate = true,
            },
            // Without its pause it would measure how much of the processors the counters leave.
            new("gets", 1, Get, Account) { Pause = Milliseconds(5), MustKeepRate = true }
        )
        {
            Connections = 8,
        },
    ];

    /// <summary>How many connections the program may have to a node.</summary>
    public int Connections { get; init; } = int.MaxValue;

    /// <summary>
    /// With claims, each kind must keep half of its rate or get its fair share of a key, and none may starve.
    /// </summary>
    /// <returns>What is wrong with a kind; null if nothing is.</returns>
    public string? FindWorseOff(CallerKind kind, Func<CallerKind, long> with, Func<CallerKind, long> without)
    {
        if (with(kind) == 0 && (!kind.MayStarve || without(kind) >= Chance))
            return "starves";
        if (with(kind) + Chance >= without(kind) / 2.0)
            return null;
        return !kind.MustKeepRate && Array.Exists(kind.Keys, HasFairShare) ? null : "keeps less than half of its rate";

        bool HasFairShare(MixKey key)
        {
            var rivals = Array.FindAll(Kinds, each => each.Keys.Contains(key) && each.Work is not (Put or Get));
            return with(kind) >= FairShare * rivals.Sum(with) * kind.Callers / rivals.Sum(each => each.Callers);
        }
    }

    private static TimeSpan Milliseconds(int count) => TimeSpan.FromMilliseconds(count);
}
