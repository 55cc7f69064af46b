using System.Globalization;

namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// Identifies one write of an eventual key: the replica that coordinated it, and the position in that replica's log.
/// </summary>
/// <param name="Actor">Incarnation of the coordinating replica. A replica that lost its disk gets a new one.</param>
/// <param name="Counter">LSN of the write in the actor's log. It grows with every write and is never reused.</param>
[GenerateSerializer, Immutable, Alias("graindb.dot")]
public readonly record struct Dot([property: Id(0)] Guid Actor, [property: Id(1)] ulong Counter) : IComparable<Dot>
{
    /// <summary>By actor, then by counter.</summary>
    public int CompareTo(Dot other)
    {
        var byActor = Actor.CompareTo(other.Actor);
        return byActor != 0 ? byActor : Counter.CompareTo(other.Counter);
    }

    /// <summary>The first digits of the actor, and the counter.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Actor.ToString("N")[..8]}:{Counter}");

    /// <summary>Order.</summary>
    public static bool operator <(Dot left, Dot right) => left.CompareTo(right) < 0;

    /// <summary>Order.</summary>
    public static bool operator >(Dot left, Dot right) => left.CompareTo(right) > 0;

    /// <summary>Order.</summary>
    public static bool operator <=(Dot left, Dot right) => left.CompareTo(right) <= 0;

    /// <summary>Order.</summary>
    public static bool operator >=(Dot left, Dot right) => left.CompareTo(right) >= 0;
}
