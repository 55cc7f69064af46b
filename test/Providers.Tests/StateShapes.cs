using System.Collections.Immutable;
using System.Net;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;

namespace GrainDb.Providers.Tests;

/// <summary>States as applications write them. Each can change itself, and tell what it holds.</summary>
public static class StateShapes
{
    public interface IShape
    {
        void Change(IGrainFactory grains);

        string Show();
    }

    [GenerateSerializer]
    public sealed class Account : IShape
    {
        [Id(0)]
        public bool IsActive { get; set; } = true;

        [Id(1)]
        public List<string> Roles { get; set; } = ["reader"];

        [Id(2)]
        public decimal Balance { get; private set; }

        public void Change(IGrainFactory grains) => (IsActive, Roles, Balance) = (false, [], 100);

        public string Show() => $"{IsActive} [{string.Join(' ', Roles)}] {Balance:0}";
    }

    [GenerateSerializer]
    public sealed class Collections : IShape
    {
        [Id(0)]
        public HashSet<string> Tags { get; } = new(StringComparer.OrdinalIgnoreCase) { "new" };

        [Id(1)]
        public Dictionary<string, int> Limits { get; set; } = new(StringComparer.OrdinalIgnoreCase) { ["day"] = 1 };

        [Id(2)]
        public Queue<int> Waiting { get; } = new([9]);

        [Id(3)]
        public Stack<int> Undo { get; set; } = new();

        [Id(4)]
        public IReadOnlyList<string> Notes { get; private set; } = [];

        [Id(5)]
        public ImmutableDictionary<string, int> Prices { get; private set; } = ImmutableDictionary<string, int>.Empty;

        [Id(6)]
        public int[] Slots { get; } = [1, 1];

        public void Change(IGrainFactory grains)
        {
            Tags.Clear();
            Tags.Add("Old");
            Limits.Remove("day");
            Limits["Week"] = 0;
            Waiting.Enqueue(Waiting.Dequeue() + 1);
            Undo.Push(1);
            Undo.Push(2);
            Notes = [.. Notes, "a", "b"];
            Prices = Prices.Add("tea", 3);
            Slots[1] = 0;
        }

        public string Show() =>
            $"{Join(Tags)} {Tags.Contains("OLD")} {Join(Limits.Keys)} {Limits.ContainsKey("WEEK")} {Join(Waiting)} "
            + $"{Join(Undo)} {Join(Notes)} {Join(Prices.Keys)} {Join(Slots)}";
    }

    [GenerateSerializer]
    public class Base
    {
        [Id(0)]
        private int _count = 7;

        [Id(1)]
        public string? Owner { get; protected set; } = "nobody";

        protected int Next() => ++_count;

        protected int Peek() => _count;
    }

    [GenerateSerializer]
    public sealed class Hidden : Base, IShape
    {
        [Id(0)]
        private int _count = 1;

#pragma warning disable IDE1006 // Many programs name their fields so.
        [Id(1)]
        private readonly List<string> roles = ["reader"];
#pragma warning restore IDE1006

        [NonSerialized]
        private int _cache;

        public List<string> Roles => roles;

        public int Cache => _cache;

        [Id(2)]
        internal string? Secret { get; set; }

        public void Change(IGrainFactory grains)
        {
            (_count, _cache, Owner, Secret) = (Next() - 8, 5, null, "s");
            roles[0] = "admin";
        }

        public string Show() => $"{_count} {Peek()} {Join(roles)} {Owner ?? "null"} {Secret}";
    }

    /// <summary>Orleans' serializer writes its values under the public names, and reads none of them.</summary>
    [GenerateSerializer]
    public sealed class Team : IShape
    {
        [Id(0)]
        private readonly List<Person> _members = [];

        [Id(1)]
        private readonly HashSet<int> _numbers = [1];

        [Id(2)]
        private decimal _balance;

        public IReadOnlyList<Person> Members => _members.AsReadOnly();

        public List<int> Numbers => _numbers.ToList();

        public decimal Balance => _balance;

        public decimal Half => _balance / 2;

        [Id(3)]
        public Person? Captain { get; set; }

        public void Change(IGrainFactory grains)
        {
            _members.Add(Captain = new() { Name = "ada" });
            _numbers.SymmetricExceptWith([1, 2]);
            _balance = 100;
        }

        public string Show() =>
            $"{Join(_members)} {Join(_numbers)} {_balance:0} {Captain} "
            + $"{Captain is not null && _members.Contains(Captain)}";
    }

    /// <summary>A read skips the computed member, in which the objects stand.</summary>
    [GenerateSerializer]
    public sealed class Filtered : IShape
    {
        public IReadOnlyList<Person> Named => All.Where(each => each.Name is not null).ToArray();

        [Id(0)]
        public List<Person> All { get; set; } = [];

        public void Change(IGrainFactory grains) => All.Add(new() { Name = "ada" });

        public string Show() => Join(All);
    }

    [GenerateSerializer]
    public sealed class Holder
    {
        [Id(0)]
        private Person? _guest;

        [Id(1)]
        public Person? Owner { get; private set; }

        public void Set(Person guest, Person owner) => (_guest, Owner) = (guest, owner);

        public bool Has(Person? guest, Person? owner) => _guest == guest && Owner == owner;
    }

    /// <summary>Its objects come first in members that Orleans' serializer does not read.</summary>
    [GenerateSerializer]
    public sealed class Party : IShape
    {
        [Id(0)]
        public Holder Holder { get; set; } = new();

        [Id(1)]
        public Person? Guest { get; set; }

        [Id(2)]
        public Person? Owner { get; set; }

        [field: NonSerialized] // Orleans has no binary form of it
        public JObject Schema { get; set; } = [];

        public void Change(IGrainFactory grains)
        {
            Holder.Set(Guest = new() { Name = "bob" }, Owner = new() { Name = "ada" });
            Schema = new() { ["name"] = "a", ["$ref"] = "1" };
        }

        public string Show() => $"{Guest} {Owner} {Holder.Has(Guest, Owner)} {Schema["$ref"]}";
    }

    [GenerateSerializer]
    public sealed class Amount
    {
        public static Amount Zero { get; } = new();

        [Id(0)]
        public int Cents { get; private set; }

        public Amount Plus(int cents) => new() { Cents = Cents + cents };
    }

    [GenerateSerializer]
    public sealed class Budget
    {
        [Id(0)]
        public Amount Limit { get; set; } = new();
    }

    /// <summary>A read must not fill the objects that all grains share.</summary>
    [GenerateSerializer]
    public sealed class Statics : IShape
    {
        private static readonly List<string> Usual = ["reader"];

        [Id(0)]
        public Amount Balance { get; set; } = Amount.Zero;

        [Id(1)]
        public Budget Budget { get; set; } = new() { Limit = Amount.Zero };

        [Id(2)]
        public List<string> Roles { get; private set; } = Usual;

        public void Change(IGrainFactory grains) =>
            (Balance, Budget.Limit, Roles) = (Balance.Plus(5), Balance.Plus(7), []);

        public string Show() => $"{Balance.Cents} {Budget.Limit.Cents} {Join(Roles)} {Amount.Zero.Cents} {Join(Usual)}";
    }

    [GenerateSerializer]
    public sealed record Invitation(INoteGrain? From, IPAddress? Address)
    {
        [Id(0)]
        public HashSet<string> Tags { get; } = new(StringComparer.OrdinalIgnoreCase) { "new" };

        [Id(1)]
        public int Tries { get; set; } = 3;
    }

    /// <summary>
    /// Orleans' converters throw at a null, and so may a setter. Some structs have no JSON as a default.
    /// </summary>
    [GenerateSerializer]
    public sealed class Nulls : IShape
    {
        [Id(0)]
        private string? _name;

        [Id(1)]
        public INoteGrain? Friend { get; set; }

        [Id(2)]
        public INoteGrain? Nobody { get; set; }

        [Id(3)]
        public IPAddress? Address { get; set; } = IPAddress.Loopback;

        [Id(4)]
        public Invitation? Invitation { get; set; }

        [Id(5), JsonProperty(Required = Required.DisallowNull)]
        public string? Optional { get; set; }

        [Id(6)]
        public GrainId Owner { get; set; }

        [Id(7)]
        public ImmutableArray<int> Unset { get; set; }

        [Id(8)]
        public StreamId Stream { get; set; }

        [Id(9), JsonConverter(typeof(Newtonsoft.Json.Converters.UnixDateTimeConverter))]
        public DateTime Since { get; set; }

        [Id(10)]
        public TimeSpan Pause { get; set; } = TimeSpan.FromSeconds(1);

        [Id(11), JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))]
        public DayOfWeek Day { get; set; } = DayOfWeek.Friday;

        public string? Name
        {
            get => _name;
            set => _name = value ?? throw new ArgumentNullException(nameof(value));
        }

        public void Change(IGrainFactory grains)
        {
            (Friend, Address, Invitation) = (grains.GetGrain<INoteGrain>("a"), null, new(null, null) { Tries = 0 });
            (Pause, Day) = (default, default);
            Invitation.Tags.SymmetricExceptWith(["new", "Old"]);
        }

        public string Show() =>
            $"{Friend?.GetPrimaryKeyString()} {Address?.ToString() ?? "null"} {Invitation?.Tries} "
            + $"{Invitation?.Tags.Count} {Invitation?.Tags.Contains("OLD")} {Pause.Seconds} {Day}";
    }

    [GenerateSerializer]
    public sealed class Span
    {
        public Span(int days) => Days = days;

        public Span(string weeks) => Days = 7 * weeks.Length;

        [Id(0)]
        public int Days { get; }
    }

    [GenerateSerializer]
    public sealed class TwoConstructors : IShape
    {
        [Id(0)]
        public Span? Span { get; private set; }

        [Id(1)]
        public Tuple<int, int> Pair { get; set; } = Tuple.Create(1, 1);

        [Id(2)]
        public Code Code { get; set; } = new("first");

        public void Change(IGrainFactory grains) => (Span, Pair, Code) = (new(3), Tuple.Create(4, 5), new("next"));

        public string Show() => $"{Span?.Days} {Pair} {Code.Capitals}";
    }

    /// <summary>Its constructor would get a null, so a read can only fill an initial value.</summary>
    [GenerateSerializer]
    public sealed class Code(string text)
    {
        [Id(0)]
        public string Capitals { get; } = text.ToUpperInvariant();
    }

    [GenerateSerializer]
    public sealed class Person
    {
        [Id(0)]
        public string? Name { get; set; }

        public override string ToString() => Name ?? "";
    }

    private static string Join<T>(IEnumerable<T> items) => $"[{string.Join(' ', items)}]";
}
