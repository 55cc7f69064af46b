using GrainDb.Membership.Files;

namespace GrainDb.Silo.Tests.Membership;

public sealed class AddressBookTests
{
    [Fact]
    public void A_new_address_replaces_the_old_one_everywhere_even_if_the_clock_of_its_node_is_behind()
    {
        var other = new AddressBook(new("b", "b:1", 50), [new("a", "old:1", 100)]);
        var moved = new AddressBook(new("a", "new:1", 1), []);

        moved.Merge(other.Entries);
        other.Merge(moved.Entries);
        other.Merge([new("a", "old:1", 100)]);

        Assert.Equal("new:1", other.Find("a"));
        Assert.Equal(moved.Entries, other.Entries);
        Assert.Equal(moved.Digest, other.Digest);
    }

    [Fact]
    public void A_removed_node_does_not_come_back_with_an_old_book_but_a_successor_of_its_name_does()
    {
        NodeAddress[] old = [new("b", "b:1", 50)];
        Removal[] removals = [new("b", Guid.NewGuid(), DateTimeOffset.FromUnixTimeMilliseconds(100), IsShutOut: true)];
        var (book, successor) = (new AddressBook(new("a", "a:1", 1), old), new AddressBook(new("b", "b:1", 60), old));

        book.Forget(removals);
        book.Merge(old);
        Assert.Null(book.Find("b"));

        successor.Forget(removals);
        book.Merge(successor.Entries);
        Assert.Equal("b:1", book.Find("b"));
    }

    [Fact]
    public void A_restart_at_the_same_address_changes_nothing()
    {
        var before = new AddressBook(new("a", "a:1", 1), [new("b", "b:1", 2)]);

        Assert.Equal(before.Digest, new AddressBook(new("a", "a:1", 99), before.Entries).Digest);
        Assert.NotEqual(before.Digest, new AddressBook(new("a", "a:2", 99), before.Entries).Digest);
    }

    [Fact]
    public void A_new_address_behind_the_same_name_spreads_and_outlives_a_copy_that_an_earlier_version_passes_on()
    {
        var other = new AddressBook(new("b", "b:1", 50), [new("a", "a:1", 100, Bound: "10.0.0.9")]);
        var moved = new AddressBook(new("a", "a:1", 1, Bound: "10.0.0.2"), other.Entries);
        var digest = moved.Digest;

        foreach (var book in (AddressBook[])[other, moved])
        {
            book.Merge(moved.Entries);
            book.Merge([.. moved.Entries.Select(entry => entry with { Bound = null })]);
        }

        Assert.Equal("10.0.0.2", Assert.Single(other.BoundAt("a:1")).Bound);
        Assert.Equal(digest, moved.Digest);
    }

    [Fact]
    public void A_full_book_keeps_its_own_node()
    {
        var book = new AddressBook(
            new("a", "a:1", 0),
            Enumerable
                .Range(1, AddressBook.MaxEntries + 10)
                .Select(number => new NodeAddress($"n{number}", "n:1", number))
        );

        Assert.Equal(AddressBook.MaxEntries, book.Entries.Length);
        Assert.Equal("a:1", book.Find("a"));
    }
}
