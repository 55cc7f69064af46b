using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using Newtonsoft.Json.Converters;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>A typed query finds the values for which its lambda holds after a read.</summary>
public sealed class TranslationTests(Hosts hosts)
{
    public static TheoryData<Form> Forms => [.. Enum.GetValues<Form>()];

    public static TheoryData<Form> FormsOfAnyClass => [Form.Reflected, Form.Newtonsoft, Form.SystemJson];

    [Fact, OnlyInCi]
    public Task Random_lambdas_over_the_states_of_grains() =>
        Random_lambdas_over_random_values_of_two_forms_of_a_class(Form.Newtonsoft);

    [LongTheory, MemberData(nameof(Forms))]
    public async Task Random_lambdas_over_random_values_of_two_forms_of_a_class(Form form)
    {
        var draw = new RandomPurchases(new(Effort.FirstSeed));
        await using var shelf = new Shelf<Purchase>(hosts, form);
        await shelf.PutAsync(Enumerable.Range(0, Effort.Of(16, 80)).Select(_ => draw.Next()));
        await shelf.PutAsync(Enumerable.Range(0, Effort.Of(6, 30)).Select(_ => draw.NextEarlier()));

        // This writer also stores the nulls and zeros that a read with Newtonsoft passes over.
        for (var count = form == Form.Newtonsoft ? Effort.Of(8, 30) : 0; count > 0; count--)
            await shelf.PutJsonAsync(JsonSerializer.Serialize(draw.Next() with { Created = 1 }));

        Assert.Equal(0, await CheckAllAsync());
        Func<Task>[] indexes =
        [
            () => shelf.IndexAsync(p => p.Tries, p => p.Total),
            () => shelf.IndexAsync(p => p.Gift!.Amount),
            () => shelf.IndexAsync(p => p.Lines.Select(line => line.Amount)),
            () => shelf.IndexAsync(p => p.Due),
            () => shelf.IndexAsync(p => p.Calls),
            () => shelf.IndexAsync(p => p.Day),
            () => shelf.IndexAsync(p => p.Rebate ?? 1),
            () => shelf.IndexAsync(p => p.Customer!.ToLowerInvariant()),
            () => shelf.IndexAsync(p => p.Named, p => p.Placed),
            () => shelf.IndexAsync(p => p.Address!.Country),
            () => shelf.IndexAsync(p => p.Lines.Count),
            () => shelf.IndexAsync(p => p.Roles),
            () => shelf.IndexAsync(p => p.Stage),
            () => shelf.IndexAsync(p => p.Stock["ada"].Amount),
        ];
        await Task.WhenAll(indexes.Take(Effort.Of(5, indexes.Length)).Select(create => create()));
        Assert.InRange(await CheckAllAsync(), 3, int.MaxValue);

        async Task<int> CheckAllAsync()
        {
            var byIndex = 0;
            foreach (var (condition, holds) in draw.Conditions(rounds: Effort.Of(1, 6)))
                byIndex += await shelf.CheckAsync(condition, holds) ? 1 : 0;
            await shelf.CheckOrderAsync(p => p.Tries, p => p.Total);
            await shelf.CheckOrderAsync(p => p.Rebate, p => p.Placed);
            await shelf.CheckOrderAsync(p => p.Rebate ?? decimal.MaxValue, p => p.Customer ?? "b");
            await shelf.CheckGroupsAsync(p => p.Note ?? "ad", p => p.Rebate ?? 7);
            await shelf.CheckGroupsAsync(p => p.Named, p => p.Tries);
            await shelf.CheckGroupsAsync(p => p.Customer, p => p.Rebate);
            await shelf.CheckGroupsAsync(p => p.Placed, p => (decimal)p.Weight, p => decimal.Parse($"{p.Weight}"));
            await shelf.CheckGroupsAsync(p => p.Tags.Length, p => p.Lines.Count);
            return byIndex;
        }
    }

    [LongTheory, MemberData(nameof(FormsOfAnyClass))]
    public async Task Every_kind_of_collection_that_a_read_gives_back(Form form)
    {
        await CheckAsync<IEnumerable<string>>(items => items);
        await CheckAsync<ICollection<string>>(items => items.ToHashSet());
        await CheckAsync<IReadOnlyList<string>>(items => items.ToList());
        await CheckAsync<ISet<string>>(items => items.ToHashSet());
        await CheckAsync<SortedSet<string>>(items => new(items));
        await CheckAsync<LinkedList<string>>(items => new(items));
        await CheckAsync<Queue<string>>(items => new(items));
        await CheckAsync<Stack<string>>(items => new(items));
        await CheckAsync<ConcurrentQueue<string>>(items => new(items));
        await CheckAsync<ObservableCollection<string>>(items => new(items));
        await CheckAsync<ImmutableList<string>>(items => [.. items]);
        await CheckAsync<ImmutableHashSet<string>>(items => [.. items]);
        await CheckAsync<ImmutableSortedSet<string>>(items => [.. items]);
        if (form == Form.SystemJson)
            return; // it cannot read the others
        await CheckAsync<IReadOnlySet<string>>(items => items.ToHashSet());
        await CheckAsync<ReadOnlyCollection<string>>(items => new(items));
        await CheckAsync<ConcurrentBag<string>>(items => new(items));

        async Task CheckAsync<TItems>(Func<string[], TItems> create)
            where TItems : IEnumerable<string>
        {
            await using var shelf = new Shelf<Holder<TItems>>(hosts, form);
            await shelf.PutAsync<Holder<TItems>>(
                new(create([])),
                new(create(["a"])),
                new(create(["b", "a"])),
                new(create(["b"]))
            );
            await shelf.CheckAsync(each => each.Items.Count() == 1);
            await shelf.CheckAsync(each => each.Items.All(item => item == "b"));
            await shelf.CheckAsync(each => each.Items.Contains("a"));
            await shelf.IndexAsync(each => each.Items);
            Assert.True(await shelf.CheckAsync(each => each.Items.Contains("a")));
        }
    }

    [Theory, MemberData(nameof(FormsOfAnyClass))]
    public async Task Initial_values_count_beside_required_members_and_checked_arguments(Form form)
    {
        await using var shelf = new Shelf<Member>(hosts, form);
        await shelf.PutJsonAsync("""{"Name":"a","Plan":{"Name":"a"},"Tags":["Ada"],"Days":{"Sent":1}}""");
        await shelf.PutJsonAsync("""{"Name":"b","Plan":{"Name":"a","Seats":1},"IsActive":false}""");
        await shelf.PutAsync(
            new Member
            {
                Name = "c",
                Plan = new("a") { Seats = 1 },
                IsActive = false,
                Ceiling = 1,
            }
        );

        await shelf.CheckAsync(each => each.IsActive);
        await shelf.CheckAsync(each => each.Plan!.Seats == 5);
        await shelf.CheckAsync(each => each.Tags.Contains("ada"));
        await shelf.CheckAsync(each => each.Days.ContainsKey(Stage.Sent) && each.Days[Stage.Sent] == 1);
        await shelf.CheckAsync(each => each.Ends > new DateTime(2098, 1, 1));
        await shelf.CheckAsync(each => each.Ceiling > 5);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_stored_default_that_a_read_passes_over_counts_as_the_initial_value(bool isOwnIndex)
    {
        await using var shelf = new Shelf<Seat>(hosts, Form.Newtonsoft) { HasNamedSerializer = true };
        foreach (var number in (string[])["0", "0.0", "null", "1", "5", "7"])
            await shelf.PutJsonAsync($$"""{"Price":{{number}},"Stage":"New","Row":null,"Plan":null,"Tags":null}""");
        await shelf.PutJsonAsync(
            """{"Stage":0,"Row":"b","Plan":{"Seats":0},"Line":{"Amount":0},"Offer":{"Price":0}}"""
        );
        await (isOwnIndex ? shelf.IndexAsync(each => each.Price) : shelf.IndexAsAsync<Priced>(each => each.Price));

        Assert.Equal([5, 5, 5, 1, 5, 7, 5], shelf.Values.Select(each => each.Price));
        Assert.True(await shelf.CheckAsync(each => each.Price == 5));
        Assert.True(await shelf.CheckAsync(each => each.Price < 2));
        Assert.True(await shelf.CheckOrderAsync(each => each.Price));
        await shelf.CheckAsync(each => each.Stage == Stage.Sent);
        await shelf.CheckAsync(each => each.Row == "a");
        await shelf.CheckAsync(each => each.Plan.Name == "a" && each.Plan.Seats == 5);
        await shelf.CheckAsync(each => each.Line.Amount == 3);
        await shelf.CheckAsync(each => each.Offer!.Price == 0, each => each.Offer?.Price == 0);
        await shelf.CheckAsync(each => each.Tags.Contains("a"));
        await shelf.CheckGroupsAsync(each => each.Row, each => each.Price);
    }

    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft), InlineData(Form.SystemJson)]
    public async Task A_sum_or_a_group_leaves_no_match_out(Form form)
    {
        await using var shelf = new Shelf<Parcel>(hosts, form);
        await shelf.PutAsync(new Parcel(1.5, new("a", 2)), new Parcel(null, Line: null), new Parcel(2, new("a", 0)));

        await shelf.CheckGroupsAsync(each => each.Weight, each => (decimal?)each.Weight);
        Assert.Equal(2, await shelf.SumAsync(each => each.Line!.Amount));
        await using var lists = new Shelf<Listed>(hosts, form);
        await lists.PutAsync(new Listed([1, 2]), new Listed(Numbers: null));
        Assert.Equal(2, await lists.SumAsync(each => each.Numbers!.Count));
        await using var lines = new Shelf<Parcel>(hosts, form);
        await lines.PutAsync(new Parcel(1e300, Line: null));
        await RefusedAsync("no decimal holds", () => lines.SumAsync(each => each.Weight));
        await RefusedAsync("no decimal holds", () => lines.SumByAsync(each => each.Line!.Sku, each => each.Weight));
        await RefusedAsync("cast it to Int32?", () => shelf.SumByAsync(each => each.Line!.Amount, each => each.Weight));
        Assert.Equal(3, (await shelf.SumByAsync(each => (int?)each.Line!.Amount, each => each.Weight)).Count);
        Assert.Equal([1e300], (await lines.SumByAsync(each => each.Weight, each => each.Line!.Amount)).Keys);
        await RefusedAsync("no decimal holds", () => shelf.SumAsync(each => each.Rating));
        if (form == Form.Newtonsoft)
        {
            await shelf.PutAsync(new Parcel(double.NaN, Line: null));
            await RefusedAsync("no decimal holds", () => shelf.SumAsync(each => each.Weight));
            Assert.Contains(double.NaN, (await shelf.SumByAsync(each => each.Weight, each => each.Line!.Amount)).Keys);
        }

        static async Task RefusedAsync(string advice, Func<Task> query) =>
            Assert.Contains(
                advice,
                (await Assert.ThrowsAsync<NotSupportedException>(query)).Message,
                StringComparison.Ordinal
            );
    }

    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft)]
    public async Task Values_of_other_writers_are_found(Form form)
    {
        await using var shelf = new Shelf<Purchase>(hosts, form);
        await shelf.PutJsonAsync("""{"CUSTOMER":"ada","Named":1,"placed":"2026-03-01","stock":{"Ada":null}}""");
        await shelf.PutJsonAsync("""{"customer":"bob","named":"packed","placed":"2019-03-01"}""");

        await shelf.CheckAsync(p => p.Customer == "ada");
        await shelf.CheckAsync(p => p.Named == Stage.Packed);
        await shelf.CheckAsync(p => p.Placed > DateTimeOffset.UnixEpoch.AddYears(50));
        await shelf.CheckAsync(p => p.Stock.ContainsKey("Ada") && !p.Stock.ContainsKey("ada"));
    }

    [Fact]
    public async Task Times_compare_as_their_converters_give_them_back()
    {
        await using var shelf = new Shelf<Visit>(hosts, Form.Newtonsoft);
        var day = new DateTime(2030, 1, 31, 0, 0, 0, DateTimeKind.Utc);
        await shelf.PutAsync(
            new Visit(day, day),
            new Visit(day.AddDays(1), day.AddDays(1)),
            new Visit(default, default)
        );

        foreach (var time in (DateTime[])[day, day.AddMilliseconds(500), day.AddHours(12), day.AddYears(-99), default])
        {
            await shelf.CheckAsync(each => each.Unix < time);
            await shelf.CheckAsync(each => each.Unix >= time);
            await shelf.CheckAsync(each => each.Unix == time);
            await shelf.CheckAsync(each => each.Day < time);
            await shelf.CheckAsync(each => each.Day == time);
        }
    }

    [LongTheory, InlineData(Form.Newtonsoft), InlineData(Form.SystemJson)]
    public async Task Grains_compare_by_their_ids(Form form)
    {
        await using var shelf = new Shelf<Owned>(hosts, form);
        IGrain[] grains =
        [
            hosts.Grain<INoteGrain>(Way.OwnNode, "a"),
            hosts.Grain<INoteGrain>(Way.OwnNode, "b"),
            hosts.Grain<IPage>(Way.OwnNode, "a"),
        ];
        var ids = Array.ConvertAll(grains, grain => grain.GetGrainId());
        await shelf.PutAsync(grains.Zip(ids, (grain, id) => new Owned(grain, id)).Append(new(Owner: null, ids[1])));
        await shelf.IndexAsync(each => each.Owner);

        Assert.True(await shelf.CheckAsync(each => each.Owner == grains[0], each => grains[0].Equals(each.Owner)));
        await shelf.CheckAsync(each => each.Owner == null);
        await shelf.CheckAsync(each => each.OwnerId != ids[0]);
        await shelf.CheckAsync(each => ids.Skip(1).Contains(each.OwnerId));
        if (form == Form.Newtonsoft)
            await shelf.CheckAsync(each => each.OwnerId.Key == ids[0].Key);
    }

    [Fact]
    public async Task A_zero_that_was_left_out_stays_zero_in_a_subclass_and_in_a_computed_object()
    {
        await using var shelf = new Shelf<Holder<Payment>>(hosts, Form.Newtonsoft);
        await shelf.PutAsync<Holder<Payment>>(new(new Card()), new(new Cash { IsOpen = false }));
        await using var cards = new Shelf<Card>(hosts, Form.Newtonsoft);
        await cards.PutAsync(new Card(), new Card { Fee = 5 });

        await shelf.CheckAsync(each => each.Items.Fee == 0);
        await shelf.CheckAsync(each => each.Items.IsOpen);
        await cards.CheckAsync(each => each.Rest.Amount == 0);
    }

    public abstract class Payment
    {
        public int Fee { get; set; }

        public bool IsOpen { get; set; } = true;
    }

    public sealed class Card : Payment
    {
        public Card() => Fee = 3;

        public Position Rest => new("rest", 5 - Fee);
    }

    public sealed class Cash : Payment;

    public sealed record Holder<TItems>(TItems Items);

    public sealed record Owned(IGrain? Owner, GrainId OwnerId);

    public sealed record Visit(
        [property: Newtonsoft.Json.JsonConverter(typeof(UnixDateTimeConverter))] DateTime Unix,
        [property: Newtonsoft.Json.JsonConverter(typeof(DayConverter))] DateTime Day
    );

    public sealed class DayConverter : IsoDateTimeConverter
    {
        public DayConverter() => DateTimeFormat = "yyyy-MM-dd";
    }

    public sealed record Parcel(double? Weight, Position? Line)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
        public double Rating { get; set; } = double.NaN;
    }

    public sealed record Listed(List<int>? Numbers);

    public sealed record Priced(decimal Price = 9);

    public sealed class Seat
    {
        public decimal Price { get; set; } = 5;

        public Stage Stage { get; set; } = Stage.Sent;

        public string Row { get; set; } = "a";

        public Plan Plan { get; set; } = new("a");

        public Position Line { get; set; } = new("a", 3);

        public Priced? Offer { get; set; }

        public string[] Tags { get; set; } = ["a"];
    }

    public sealed class Plan(string name)
    {
        public string Name { get; } = name ?? throw new ArgumentNullException(nameof(name));

        public int Seats { get; set; } = 5;
    }

    public sealed class Member
    {
        [Newtonsoft.Json.JsonRequired]
        public required string Name { get; set; }

        public bool IsActive { get; set; } = true;

        public Plan? Plan { get; set; }

        public HashSet<string> Tags { get; set; } = new(StringComparer.OrdinalIgnoreCase);

        public Dictionary<Stage, int> Days { get; set; } = [];

        public DateTime Ends { get; set; } = new(2099, 1, 1);

        public double Ceiling { get; set; } = double.PositiveInfinity;
    }
}
