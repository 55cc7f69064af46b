using System.Text;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Engine.Tests.Sagas;

public sealed class RegisteredActionTests
{
    private static readonly ServiceAction Take = new("take", "return", IsTransactional: true);

    [Fact]
    public void A_row_keeps_its_form()
    {
        var (key, value) = (SagaKeys.Action("shop", "take"), ActionRow.Encode(Take));

        Assert.Equal("service/shop/take", Encoding.UTF8.GetString(key));
        Assert.Equal("""{"compensation":"return","transactional":true}""", Encoding.UTF8.GetString(value));
        Assert.Equal(Take, ActionRow.Decode(key, value));
    }

    [Fact]
    public void An_action_that_a_definition_uses_cannot_become_transactional_but_can_be_repeated()
    {
        Assert.NotNull(ActionRow.WhyNotNow(Take, [], usedBy: "order"));
        Assert.Null(ActionRow.WhyNotNow(Take with { IsTransactional = false }, [], usedBy: "order"));
        Assert.Null(ActionRow.WhyNotNow(Take with { Compensation = "other" }, [Take], usedBy: "order"));
    }

    [Fact]
    public void A_full_service_takes_changes_but_no_new_action()
    {
        ServiceAction[] full =
        [
            .. Enumerable.Range(0, ActionRow.MaxPerService).Select(i => Take with { Name = $"{i}" }),
        ];

        Assert.NotNull(ActionRow.WhyNotNow(Take, full, usedBy: null));
        Assert.Null(ActionRow.WhyNotNow(full[0] with { Compensation = null }, full, usedBy: null));
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("live")]
    public void A_restore_keeps_an_action_that_was_registered_after_its_moment(string service)
    {
        var at = Timestamp.Zero.Add(TimeSpan.FromDays(1));
        var later = at.Add(TimeSpan.FromHours(1));
        var row = new MvccRow(
            SagaKeys.Action(service, "take"),
            new(later, IsTombstone: false, Timestamp.Zero, default)
        );

        var restored = new RestoredSagas(at, later)
            .Rewind([
                [row],
            ])
            .SelectMany(block => block);

        Assert.Equal(row.Key.ToArray(), Assert.Single(restored).Key.ToArray());
    }
}
