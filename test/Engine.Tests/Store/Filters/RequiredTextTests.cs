using System.Text;
using GrainDb.Engine.Filters;
using GrainDb.Simulation.Queries;

namespace GrainDb.Engine.Tests.Filters;

public sealed class RequiredTextTests
{
    [Theory]
    [InlineData("{'path':'$.s','eq':'open'}")]
    [InlineData("{'path':'$.s','startsWith':'op'}")]
    [InlineData("{'path':'$.s','endsWith':'en'}")]
    [InlineData("{'path':'$.s','contains':'pe'}")]
    [InlineData("{'path':'$.s','eq':'open','default':'new'}")]
    [InlineData("{'and':[{'path':'$.n','gt':1},{'path':'$.s','eq':'open'}]}")]
    public void It_rules_out_a_document_without_the_text(string where)
    {
        var text = RequiredText.Of(Parse(where));

        Assert.True(text.MayBeIn(Json("{'n':2,'s':'open'}")));
        Assert.False(text.MayBeIn(Json("{'n':2,'s':'paid'}")));
    }

    [Theory]
    [InlineData("{'path':'$.s','eq':'open'}", @"{'s':'\u006fpen'}")]
    [InlineData("{'path':'$.s','eq':'open','default':'open'}", "{}")]
    [InlineData("{'path':'$.s','contains':'pe','default':'open'}", "{}")]
    [InlineData("{'path':'$.s','eq':'open','as':'caseless'}", "{'s':'OPEN'}")]
    [InlineData("{'path':'$.s','ne':'open'}", "{'s':'paid'}")]
    [InlineData("{'path':'$.s','gt':'open'}", "{'s':'paid'}")]
    [InlineData("{'path':'$.s','in':['open','paid']}", "{'s':'paid'}")]
    [InlineData("{'path':'$.n','eq':100}", "{'n':1e2}")]
    [InlineData("{'not':{'path':'$.s','eq':'open'}}", "{'s':'paid'}")]
    [InlineData("{'or':[{'path':'$.s','contains':'open'},{'path':'$.s','contains':'ai'}]}", "{'s':'paid'}")]
    public void It_keeps_a_match_that_lacks_the_bytes_of_the_operand(string where, string document)
    {
        var condition = Parse(where);

        Assert.True(condition.Holds(Json(document)));
        Assert.True(RequiredText.Of(condition).MayBeIn(Json(document)));
    }

    [Fact]
    public void It_rules_out_no_match_of_random_conditions()
    {
        var ruledOut = 0;
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, Effort.Of(100, 5_000)))
        {
            var keys = new QueriedKeys(new Random(seed), drawsUnset: seed % 2 == 1);
            var documents = Enumerable.Range(0, 30).Select(_ => Encoding.UTF8.GetBytes(keys.Draw.Document())).ToList();
            for (var count = 0; count < 20; count++)
            {
                var where = new QueryParser(isStored: true).ReadCondition(keys.DrawQuery().Where);
                var text = RequiredText.Of(where);
                var without = documents.FindAll(json => !text.MayBeIn(json));

                Assert.DoesNotContain(without, json => where.Matches(QueriedKeys.Json, json));
                ruledOut += without.Count;
            }
        }

        Assert.NotEqual(0, ruledOut);
    }

    private static Condition Parse(string where) => new QueryParser().ReadCondition(Json(where));

    private static byte[] Json(string text) => Encoding.UTF8.GetBytes(text.Replace('\'', '"'));
}
